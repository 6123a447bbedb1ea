/*
 * A follower catches up over a narrow link while clients go on writing, and the leader compacts its log.
 */
import { expect, test } from "vitest";
import { TestCluster } from "../kit/cluster.ts";
import { NarrowLinks } from "../kit/narrow-links.ts";
import { deleteOf, putOf } from "../kit/requests.ts";

const config = {
  snapshotEntries: 20,
  snapshotCatchUpEntries: 10,
  snapshotChunkBytes: 2_048,
  appendBytesMax: 1_024,
  appendsInFlightBytesMax: 4_096,
};
const usualEntriesMax = config.snapshotEntries + config.snapshotCatchUpEntries;
const kilobyte = "x".repeat(1_000);

/** The follower has missed that many kilobytes, and its link carries that many bytes in each tick. */
function clusterWithLaggard(bytesPerTick: number, { kilobytes = 100, settings = config } = {}) {
  const cluster = new TestCluster({ size: 3, config: settings });
  const leader = cluster.elect();
  const [follower] = cluster.followers;
  if (follower === undefined) throw new Error("no follower");
  cluster.pass(500);
  follower.isCutOff = true;
  for (let count = 0; count < Math.max(kilobytes, 2 * settings.snapshotEntries); count++) {
    cluster.submit(leader, count < kilobytes ? putOf(`k${count}`, kilobyte) : deleteOf("absent"));
  }
  follower.isCutOff = false;
  const followerId = follower.running.raft.id;
  cluster.links = new NarrowLinks({ bytesPerTick, isNarrow: ({ to }) => to === followerId });
  return {
    stopFollower: () => cluster.stop(follower),
    snapshots: () => follower.events.filter(({ type }) => type === "snapshotInstalled").length,
    lag: () => leader.running.appliedIndex - follower.running.appliedIndex,
    entries: () => leader.running.appliedIndex - leader.running.raft.firstIndex + 1,
    /** Each tick adds 1 KB to the log, and nothing to a snapshot. */
    write(ticks: number): void {
      for (let tick = 0; tick < ticks; tick++) {
        cluster.submit(leader, deleteOf(kilobyte));
        cluster.pass(cluster.config.tickMs);
      }
    },
  };
}

test.each([1_600, 2_200, 3_300])("a follower whose link carries %i bytes a tick needs only two snapshots", (bytes) => {
  const { write, snapshots, lag, entries } = clusterWithLaggard(bytes);
  write(500);
  expect(snapshots()).toBe(2);
  expect(lag()).toBeLessThan(config.snapshotCatchUpEntries);
  expect(entries()).toBeLessThanOrEqual(usualEntriesMax);
});

// With some of these sizes, the compaction comes after the snapshot, while appends are on their way. Each of their
// acknowledgements then restarts the next transfer.
test.each([1_300, 1_600].flatMap((bytes) => [70, 90, 110].map((kilobytes) => ({ bytes, kilobytes }))))(
  "a follower needs at most two snapshots of $kilobytes KB at $bytes bytes a tick, wherever the compaction passes it",
  ({ bytes, kilobytes }) => {
    const settings = { ...config, snapshotEntries: 100, snapshotCatchUpEntries: 50 };
    const { write, snapshots, lag } = clusterWithLaggard(bytes, { kilobytes, settings });
    write(700);
    expect(snapshots()).toBeLessThanOrEqual(2);
    expect(lag()).toBeLessThan(settings.snapshotCatchUpEntries);
  },
);

test.each([
  { follower: "dies", bytes: 1_600, dies: true },
  { follower: "is slower than the writes", bytes: 900, dies: false },
])("a follower that $follower does not keep the leader's log after its second snapshot", ({ bytes, dies }) => {
  const { write, snapshots, entries, stopFollower } = clusterWithLaggard(bytes);
  for (let tick = 0; tick < 600 && snapshots() < 2; tick++) write(1);
  write(5);
  expect(entries()).toBeGreaterThan(2 * usualEntriesMax);
  if (dies) stopFollower();
  // The first compaction measures the lag, and the second one sees it grow.
  write(2 * config.snapshotEntries);
  expect(entries()).toBeLessThanOrEqual(usualEntriesMax);
});
