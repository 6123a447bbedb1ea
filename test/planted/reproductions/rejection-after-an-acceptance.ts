/*
 * The second of two appends arrives first and is rejected. The rejection reaches the leader after the acceptance of
 * the first append. The leader continues after the accepted entry.
 */
import { expect } from "vitest";
import { indexOf } from "../../../core/ids.ts";
import { TestCluster } from "../../kit/cluster.ts";
import { accepted, pairs, putOf, rangeOf } from "../../kit/requests.ts";

export function reproduce(): void {
  const cluster = new TestCluster({ size: 3 });
  const leader = cluster.elect();
  const [follower] = cluster.followers;
  if (follower === undefined) throw new Error("no follower");
  accepted(cluster.call(leader, putOf("k", "0")));
  const { id: from, lastIndex: hintIndex, term } = follower.running.raft;
  accepted(cluster.call(leader, putOf("k", "1")));
  follower.isCutOff = true;
  for (const value of "23") accepted(cluster.call(leader, putOf("k", value)));
  follower.isCutOff = false;
  // The follower rejected the append of "3" before it had received "1".
  const rejection = {
    rejectedIndex: indexOf(hintIndex + 2),
    hintIndex,
    hintTerm: term,
    incarnation: follower.incarnation,
  };
  cluster.receive(leader, { type: "appendRejected", from, to: leader.running.raft.id, term, ...rejection });
  expect(pairs(cluster.call(follower, rangeOf("k", undefined, { serializable: true })))).toEqual(["k=3"]);
}
