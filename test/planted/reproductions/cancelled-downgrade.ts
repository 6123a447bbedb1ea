/*
 * The cluster version rises again after an operator cancels a downgrade.
 */
import { expect } from "vitest";
import { TestCluster } from "../../kit/cluster.ts";

export function reproduce(): void {
  const cluster = new TestCluster({ size: 1, config: { versionCheckMs: 500 }, versions: ["3.6.14"] });
  const leader = cluster.elect();
  cluster.pass(2_000);
  cluster.call(leader, { type: "downgrade", action: "enable", version: "3.5" });
  cluster.pass(2_000);
  expect(leader.running.clusterVersion).toBe("3.5.0");
  cluster.call(leader, { type: "downgrade", action: "cancel", version: "" });
  cluster.pass(2_000);
  expect(leader.running.clusterVersion).toBe("3.6.0");
}
