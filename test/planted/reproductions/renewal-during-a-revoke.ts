/*
 * A lease has expired, and its revoke waits for the disk. A renewal must not report that the lease is valid.
 */
import { expect } from "vitest";
import { leaseIdOf } from "../../../core/ids.ts";
import { TestCluster } from "../../kit/cluster.ts";
import { accepted } from "../../kit/requests.ts";

export function reproduce(): void {
  const cluster = new TestCluster({ size: 1 });
  const leader = cluster.elect();
  const leaseId = leaseIdOf(7n);
  accepted(cluster.call(leader, { type: "leaseGrant", leaseId, ttlSeconds: 3 }));
  leader.holdsWrites = true;
  cluster.pass(4_000);
  const { id, stream } = cluster.openStream(leader, "leaseKeepAlive");
  cluster.send(leader, id, { type: "leaseKeepAlive", leaseId });
  while (leader.writes.length > 0) cluster.finishWrite(leader);
  expect(stream.replies).toMatchObject([{ ttlSeconds: 0 }]);
}
