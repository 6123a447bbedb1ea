/*
 * The leader compacts all but the revisions that its setting protects.
 */
import { expect } from "vitest";
import { TestCluster } from "../../kit/cluster.ts";
import { accepted, putOf } from "../../kit/requests.ts";

export function reproduce(): void {
  const cluster = new TestCluster({ size: 1, config: { autoCompactionRevisions: 2, autoCompactionCheckMs: 500 } });
  const leader = cluster.elect();
  for (let count = 0; count < 5; count++) accepted(cluster.call(leader, putOf("k")));
  cluster.pass(1_000);
  expect(leader.running.compactRevision).toBe(4);
}
