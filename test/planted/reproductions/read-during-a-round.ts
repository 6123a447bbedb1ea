/*
 * The reply to a follower's read index request is delayed. A read that begins after a later write must not use that reply.
 */
import { expect } from "vitest";
import { TestCluster } from "../../kit/cluster.ts";
import { accepted, pairs, putOf, rangeOf } from "../../kit/requests.ts";

export function reproduce(): void {
  const cluster = new TestCluster({ size: 3 });
  const leader = cluster.elect();
  const [follower] = cluster.followers;
  if (follower === undefined) throw new Error("no follower");
  accepted(cluster.call(leader, putOf("k", "old")));
  follower.isCutOff = true;
  const first = cluster.submit(follower, rangeOf("k"));
  const { id: from, term, commitIndex: readIndex } = leader.running.raft;
  accepted(cluster.call(leader, putOf("k", "new")));
  const second = cluster.submit(follower, rangeOf("k"));
  const address = { from, to: follower.running.raft.id, term, incarnation: follower.incarnation };
  cluster.receive(follower, { type: "readIndexReply", ...address, readContext: 1, readIndex });
  expect(pairs(cluster.reply(follower, first))).toEqual(["k=old"]);
  follower.isCutOff = false;
  cluster.pass(1_000);
  expect(pairs(cluster.reply(follower, second))).toEqual(["k=new"]);
}
