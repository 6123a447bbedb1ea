/*
 * A follower is cut off until the leader gives up its snapshot. Afterwards it gets another one, which holds every key
 * in several chunks.
 */
import { expect } from "vitest";
import { indexOf } from "../../../core/ids.ts";
import { TestCluster } from "../../kit/cluster.ts";
import { pairs, putOf, rangeOf } from "../../kit/requests.ts";

export function reproduce(): void {
  const config = { snapshotEntries: 4, snapshotCatchUpEntries: 1, snapshotChunkBytes: 1_024 };
  const cluster = new TestCluster({ size: 3, config });
  const leader = cluster.elect();
  const [follower] = cluster.followers;
  if (follower === undefined) throw new Error("no follower");
  const { id: from, term, lastIndex } = follower.running.raft;
  follower.isCutOff = true;
  for (const key of "abcdefghij") cluster.call(leader, putOf(key, "x".repeat(400)));
  // One rejection reaches the leader, which begins a transfer.
  const address = { from, to: leader.running.raft.id, term, incarnation: follower.incarnation };
  const rejectedIndex = indexOf(lastIndex + 1);
  cluster.receive(leader, { type: "appendRejected", ...address, rejectedIndex, hintIndex: lastIndex, hintTerm: term });
  cluster.pass(11_000);
  expect(leader.running.counts.snapshotsSent.get(from)?.failed).toBe(1);
  follower.isCutOff = false;
  cluster.pass(1_000);
  expect(pairs(cluster.call(follower, rangeOf("a", "z", { serializable: true })))).toHaveLength(10);
}
