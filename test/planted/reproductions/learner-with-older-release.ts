/*
 * The release of a learner limits the cluster version, so that the learner can restart.
 */
import { expect } from "vitest";
import { TestCluster } from "../../kit/cluster.ts";

export function reproduce(): void {
  const cluster = new TestCluster({
    size: 1,
    learners: 1,
    config: { versionCheckMs: 500 },
    versions: ["3.6.14", "3.5.9"],
  });
  cluster.elect();
  cluster.pass(2_000);
  const learner = cluster.member(2);
  cluster.stop(learner);
  cluster.start(learner);
  expect(learner.running.clusterVersion).toBe("3.5.0");
}
