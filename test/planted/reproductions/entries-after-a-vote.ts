/*
 * A follower learns a commit index, votes in the next term, and appends an entry. Its term and vote must survive a restart.
 */
import { expect } from "vitest";
import { indexOf, termOf } from "../../../core/ids.ts";
import { TestCluster } from "../../kit/cluster.ts";
import { accepted, putOf } from "../../kit/requests.ts";

export function reproduce(): void {
  const cluster = new TestCluster({ size: 3 });
  const leader = cluster.elect();
  const [voter, candidate] = cluster.followers;
  if (voter === undefined || candidate === undefined) throw new Error("no followers");
  accepted(cluster.call(leader, putOf("k")));
  voter.isCutOff = true;
  const { id: to, term: lastTerm, lastIndex, commitIndex } = voter.running.raft;
  const [from, term] = [candidate.running.raft.id, termOf(lastTerm + 1)];
  cluster.receive(voter, { type: "vote", from, to, term, lastIndex, lastTerm, transfer: true });
  const entries = [{ index: indexOf(lastIndex + 1), term, kind: "empty", data: new Uint8Array(0) }] as const;
  const place = { prevIndex: lastIndex, prevTerm: lastTerm, commitIndex, toIncarnation: voter.incarnation };
  cluster.receive(voter, { type: "append", from, to, term, ...place, entries });
  cluster.stop(voter);
  cluster.start(voter);
  expect(voter.running.raft).toMatchObject({ term, votedFor: from });
}
