/*
 * A promotion waits while its leader transfers leadership. The learner must still be ready when the entry is appended.
 */
import { expect, test } from "vitest";
import { memberIdOf } from "../../../core/ids.ts";
import type { Request } from "../../../core/request.ts";
import { TestCluster } from "../../kit/cluster.ts";

const learnerId = memberIdOf(3n);
const promotions: readonly Request[] = [
  { type: "memberPromote", memberId: learnerId },
  { type: "memberReconfigure", add: [], remove: [], promote: [learnerId], demote: [] },
];

/** Submits the request during a transfer to the other voter, which is stopped. */
function waitingAtLeader(request: Request, checkQuorum: boolean) {
  const cluster = new TestCluster({ size: 2, learners: 1, config: { checkQuorum, strictReconfig: false } });
  const leader = cluster.elect();
  cluster.pass(1_500);
  const voter = cluster.member(leader === cluster.member(1) ? 2 : 1);
  const targetId = voter.running.raft.id;
  cluster.stop(voter);
  // The leader notices the lost quorum before the transfer times out.
  cluster.pass(1_000);
  cluster.submit(leader, { type: "moveLeader", targetId });
  const requestId = cluster.submit(leader, request);
  expect(cluster.reply(leader, requestId)).toBeUndefined();
  return { cluster, leader, voter, requestId };
}

test.each(promotions)("a waiting $type is refused in a later term if the learner has stopped", (request) => {
  const { cluster, leader, voter, requestId } = waitingAtLeader(request, true);
  const { term } = leader.running.raft;
  cluster.stop(cluster.member(3));
  cluster.pass(1_500);
  cluster.start(voter);
  cluster.pass(3_000);
  expect(leader.running.raft).toMatchObject({ role: "leader", term: term + 1 });
  expect(cluster.reply(leader, requestId)).toMatchObject({ ok: false, refusal: "learnerNotReady" });
  expect(leader.running.raft.configuration.learners).toEqual([learnerId]);
});

test.each(promotions)("a waiting $type succeeds after a failed transfer if the learner is still ready", (request) => {
  const { cluster, leader, voter, requestId } = waitingAtLeader(request, false);
  cluster.pass(1_500);
  cluster.start(voter);
  cluster.pass(1_000);
  expect(cluster.reply(leader, requestId)).toMatchObject({ ok: true });
});
