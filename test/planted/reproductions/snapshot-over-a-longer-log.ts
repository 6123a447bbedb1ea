/*
 * A deposed leader installs a snapshot that ends within its uncommitted entries. These entries must not return after a
 * restart, because the member could send them to others as committed.
 */
import { expect } from "vitest";
import { indexOf } from "../../../core/ids.ts";
import { TestCluster } from "../../kit/cluster.ts";
import { accepted, putOf } from "../../kit/requests.ts";

export function reproduce(): void {
  const cluster = new TestCluster({ size: 3, config: { snapshotEntries: 8, snapshotCatchUpEntries: 1 } });
  const deposed = cluster.elect();
  deposed.isCutOff = true;
  const index = indexOf(deposed.running.raft.commitIndex + 1);
  const { term } = deposed.running.raft;
  // Writes after the snapshot are proposed again. With many of them, a compaction would remove the old entries.
  for (let count = 0; count < 12; count++) cluster.submit(deposed, putOf("k", "lost"));
  const leader = cluster.elect();
  for (let count = 0; count < 10; count++) accepted(cluster.call(leader, putOf("k")));
  deposed.isCutOff = false;
  cluster.pass(500);
  expect(deposed.events.map(({ type }) => type)).toContain("snapshotInstalled");
  accepted(cluster.call(leader, putOf("k")));
  cluster.stop(deposed);
  cluster.start(deposed);
  expect(deposed.running.raft.termAt(index)).not.toBe(term);
}
