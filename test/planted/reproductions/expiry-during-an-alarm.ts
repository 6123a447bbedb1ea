/*
 * An alarm refuses the revoke of an expired lease. The leader revokes the lease after the alarm is disarmed.
 */
import { expect } from "vitest";
import { leaseIdOf } from "../../../core/ids.ts";
import { TestCluster } from "../../kit/cluster.ts";
import { accepted, pairs, putOf, rangeOf } from "../../kit/requests.ts";

export function reproduce(): void {
  const cluster = new TestCluster({ size: 1 });
  const leader = cluster.elect();
  const leaseId = leaseIdOf(7n);
  const alarm = { type: "alarm", memberId: leader.running.raft.id, alarm: "corrupt" } as const;
  accepted(cluster.call(leader, { type: "leaseGrant", leaseId, ttlSeconds: 2 }));
  accepted(cluster.call(leader, putOf("k", "v", { lease: leaseId })));
  accepted(cluster.call(leader, { ...alarm, action: "activate" }));
  cluster.pass(4_000);
  accepted(cluster.call(leader, { ...alarm, action: "deactivate" }));
  cluster.pass(5_000);
  expect(pairs(cluster.call(leader, rangeOf("k")))).toEqual([]);
}
