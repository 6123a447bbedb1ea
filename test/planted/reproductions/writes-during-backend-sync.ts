/*
 * Entries that are applied during a sync of the backend stay in the log, because the sync may not include them.
 */
import { expect } from "vitest";
import { TestCluster } from "../../kit/cluster.ts";
import { putOf } from "../../kit/requests.ts";

export function reproduce(): void {
  const cluster = new TestCluster({ size: 1, config: { snapshotEntries: 8, snapshotCatchUpEntries: 0 } });
  const leader = cluster.elect();
  leader.holdsWrites = true;
  for (let count = 0; count < 12; count++) cluster.submit(leader, putOf("k"));
  const { running } = leader;
  const { nowMs } = cluster;
  // The cluster would complete the sync at once, so these steps go directly to the member.
  const [sync] = leader.writes.flatMap((writeId) =>
    running
      .step({ type: "writeDone", nowMs, writeId })
      .filter((output) => output.type === "syncBackend")
      .map((output) => ({ writeId: output.writeId, index: running.appliedIndex })),
  );
  if (sync === undefined) throw new Error("no sync of the backend");
  expect(running.appliedIndex).toBeGreaterThan(sync.index);
  running.step({ type: "backendSynced", nowMs, writeId: sync.writeId });
  expect(running.raft.firstIndex).toBe(sync.index + 1);
}
