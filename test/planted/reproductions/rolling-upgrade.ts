/*
 * The cluster version rises when the last member is upgraded, and not before.
 */
import { expect } from "vitest";
import { TestCluster } from "../../kit/cluster.ts";

export function reproduce(): void {
  const cluster = new TestCluster({ size: 2, config: { versionCheckMs: 500 }, versions: ["3.5.9", "3.5.9"] });
  cluster.elect();
  cluster.pass(2_000);
  for (const [position, member] of cluster.members.entries()) {
    expect(member.running.clusterVersion).toBe("3.5.0");
    cluster.stop(member);
    cluster.versions[position] = "3.6.14";
    cluster.start(member);
    cluster.elect();
    cluster.pass(2_000);
  }
  expect(cluster.leader.running.clusterVersion).toBe("3.6.0");
}
