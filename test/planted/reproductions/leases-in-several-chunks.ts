/*
 * A follower installs a snapshot of several chunks. It must have all leases and keys of the leader.
 */
import { expect } from "vitest";
import { leaseIdOf } from "../../../core/ids.ts";
import { TestCluster } from "../../kit/cluster.ts";
import { accepted, pairs, putOf, rangeOf } from "../../kit/requests.ts";

export function reproduce(): void {
  const config = { snapshotEntries: 4, snapshotCatchUpEntries: 1, snapshotChunkBytes: 1_024 };
  const cluster = new TestCluster({ size: 3, config });
  const leader = cluster.elect();
  const [follower] = cluster.followers;
  if (follower === undefined) throw new Error("no follower");
  follower.isCutOff = true;
  const lease = leaseIdOf(1n);
  accepted(cluster.call(leader, { type: "leaseGrant", leaseId: lease, ttlSeconds: 60 }));
  for (const key of "abcdefghij") accepted(cluster.call(leader, putOf(key, "x".repeat(300))));
  follower.isCutOff = false;
  cluster.pass(1_000);
  expect(follower.events.map(({ type }) => type)).toContain("snapshotInstalled");
  accepted(cluster.call(follower, putOf("k", "v", { lease })));
  expect(pairs(cluster.call(follower, rangeOf("a", "z")))).toHaveLength(11);
}
