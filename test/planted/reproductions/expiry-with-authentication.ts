/*
 * A lease expires while authentication is enabled.
 */
import { expect } from "vitest";
import { leaseIdOf } from "../../../core/ids.ts";
import { callsOf, usersAndRoles } from "../../kit/auth.ts";
import { TestCluster } from "../../kit/cluster.ts";
import { accepted, pairs, putOf, rangeOf } from "../../kit/requests.ts";

export function reproduce(): void {
  const cluster = new TestCluster({ size: 1 });
  const leader = cluster.elect();
  const leaseId = leaseIdOf(7n);
  accepted(cluster.call(leader, { type: "leaseGrant", leaseId, ttlSeconds: 2 }));
  accepted(cluster.call(leader, putOf("k", "v", { lease: leaseId })));
  for (const request of callsOf(usersAndRoles({}))) accepted(cluster.call(leader, request));
  cluster.pass(5_000);
  expect(pairs(cluster.call(leader, rangeOf("k"), { type: "certificate", user: "root" }))).toEqual([]);
}
