/*
 * Each log compaction needs a sync of the backend. Otherwise a power loss can remove entries from both.
 */
import { expect } from "vitest";
import { TestCluster } from "../../kit/cluster.ts";
import { putOf } from "../../kit/requests.ts";

export function reproduce(): void {
  const cluster = new TestCluster({ size: 1, config: { snapshotEntries: 4, snapshotCatchUpEntries: 1 } });
  const leader = cluster.elect();
  for (let count = 0; count < 10; count++) cluster.call(leader, putOf("k"));
  const compactions = leader.events.filter(({ type }) => type === "logCompacted").length;
  expect(compactions).toBeGreaterThan(0);
  expect(leader.outputCounts.get("syncBackend") ?? 0).toBeGreaterThanOrEqual(compactions);
}
