/*
 * A downgrade stays enabled, also across a restart, until all members run the target release.
 */
import { expect } from "vitest";
import { ClusterVersion } from "../../../core/apply/cluster-version.ts";
import { memberIdOf } from "../../../core/ids.ts";
import { SimBackend } from "../../../sim/scopes/backend/backend.ts";

export function reproduce(): void {
  const cluster = new ClusterVersion(new SimBackend());
  const members = [memberIdOf(1n), memberIdOf(2n)];
  for (const memberId of members) cluster.setMemberVersion(memberId, "3.6.14");
  cluster.setVersion("3.6.0");
  cluster.setDowngrade({ enabled: true, targetVersion: "3.5.0" });
  cluster.setVersion("3.5.0");
  cluster.reload();
  expect(cluster.decide(members)).toBeUndefined();
  for (const memberId of members) {
    expect(cluster.isDowngradeOver(members)).toBe(false);
    cluster.setMemberVersion(memberId, "3.5.9");
  }
  expect(cluster.isDowngradeOver(members)).toBe(true);
}
