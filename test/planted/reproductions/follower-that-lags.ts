/*
 * A follower answers heartbeats but completes no write. The leader keeps its entries up to the limit, and no longer than
 * the follower responds.
 */
import { expect } from "vitest";
import { TestCluster } from "../../kit/cluster.ts";
import { accepted, putOf } from "../../kit/requests.ts";

/** About 30 entries fit into the limit. */
const config = { snapshotEntries: 4, snapshotCatchUpEntries: 0, catchUpBytesMax: 9_000, appendsInFlightMax: 1 };

function entriesAfter(writes: number, { silentMs }: { readonly silentMs: number }): number {
  const cluster = new TestCluster({ size: 3, config });
  const leader = cluster.elect();
  const [follower] = cluster.followers;
  if (follower === undefined) throw new Error("no follower");
  follower.holdsWrites = true;
  cluster.pass(3_000);
  follower.isCutOff = true;
  cluster.pass(silentMs);
  for (let count = 0; count < writes; count++) accepted(cluster.call(leader, putOf("k", "v")));
  return leader.running.appliedIndex - leader.running.raft.firstIndex + 1;
}

export function reproduce(): void {
  expect(entriesAfter(20, { silentMs: 0 })).toBeGreaterThanOrEqual(20);
  expect(entriesAfter(60, { silentMs: 0 })).toBeLessThanOrEqual(config.snapshotEntries);
  expect(entriesAfter(20, { silentMs: 2_000 })).toBeLessThanOrEqual(config.snapshotEntries);
}
