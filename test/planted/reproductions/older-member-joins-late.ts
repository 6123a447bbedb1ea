/*
 * A member with an older release is unreachable when the cluster starts. The cluster version must not exceed its release.
 */
import { expect } from "vitest";
import { TestCluster } from "../../kit/cluster.ts";

export function reproduce(): void {
  const versions = ["3.6.14", "3.6.14", "3.5.9"];
  const cluster = new TestCluster({ size: 3, config: { versionCheckMs: 500 }, versions });
  const older = cluster.member(3);
  older.isCutOff = true;
  cluster.elect();
  cluster.pass(2_000);
  older.isCutOff = false;
  cluster.pass(3_000);
  expect(older.running.clusterVersion).toBe("3.5.0");
}
