/*
 * A follower misses the revoke of a lease and catches up from a snapshot. It refuses a put with that lease, like the
 * other members.
 */
import { expect } from "vitest";
import { leaseIdOf } from "../../../core/ids.ts";
import { TestCluster } from "../../kit/cluster.ts";
import { accepted, putOf } from "../../kit/requests.ts";

export function reproduce(): void {
  const cluster = new TestCluster({ size: 3, config: { snapshotEntries: 10, snapshotCatchUpEntries: 2 } });
  const leader = cluster.elect();
  const [follower] = cluster.followers;
  if (follower === undefined) throw new Error("no follower");
  const leaseId = leaseIdOf(7n);
  accepted(cluster.call(leader, { type: "leaseGrant", leaseId, ttlSeconds: 60 }));
  follower.isCutOff = true;
  accepted(cluster.call(leader, { type: "leaseRevoke", leaseId }));
  for (let count = 0; count < 30; count++) accepted(cluster.call(leader, putOf("other")));
  follower.isCutOff = false;
  cluster.pass(1_000);
  expect(cluster.call(follower, putOf("k", "v", { lease: leaseId }))).toMatchObject({ refusal: "leaseNotFound" });
}
