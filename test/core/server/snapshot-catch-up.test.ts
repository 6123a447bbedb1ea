/*
 * A follower catches up over a narrow link while clients go on writing, and the leader compacts its log. The leader keeps
 * what a responding follower lacks, up to a limit in bytes.
 */
import { expect, test } from "vitest";
import type { MemberConfig } from "../../../core/index.ts";
import { TestCluster } from "../../kit/cluster.ts";
import { NarrowLinks } from "../../kit/narrow-links.ts";
import { deleteOf, putOf } from "../../kit/requests.ts";

const config = {
  snapshotEntries: 20,
  snapshotCatchUpEntries: 10,
  catchUpBytesMax: 1_000_000,
  snapshotChunkBytes: 2_048,
  appendBytesMax: 1_024,
  appendsInFlightBytesMax: 4_096,
};
const usualEntriesMax = config.snapshotEntries + config.snapshotCatchUpEntries;
const kilobyte = "x".repeat(1_000);
/** An entry of these tests counts a little more than this. */
const entryBytes = 1_256;

/** The link to one follower carries that many bytes in each tick. The follower has missed `missed` kilobytes. */
function withLaggard(bytesPerTick: number, { missed = 0, settings = {} as Partial<MemberConfig>, learners = 0 } = {}) {
  const cluster = new TestCluster({ size: 3, learners, config: { ...config, ...settings } });
  const leader = cluster.elect();
  const follower = cluster.members.findLast((member) => member !== leader);
  if (follower === undefined) throw new Error("no follower");
  const { tickMs, electionTicks } = cluster.config;
  const followerId = follower.running.raft.id;
  cluster.pass(500);
  if (missed > 0) {
    follower.isCutOff = true;
    cluster.pass(2 * electionTicks * tickMs);
    for (let count = 0; count < missed; count++) cluster.submit(leader, putOf(`k${count}`, kilobyte));
    follower.isCutOff = false;
  }
  cluster.links = new NarrowLinks({ bytesPerTick, isNarrow: ({ to }) => to === followerId });
  /** Each write adds 1 KB to the log, and nothing to a snapshot. */
  const write = (ticks: number): void => {
    for (let tick = 0; tick < ticks; tick++) {
      cluster.submit(leader, deleteOf(kilobyte));
      cluster.pass(tickMs);
    }
  };
  /** The other members commit these writes at once, and the follower receives none of them yet. */
  const burst = (writes: number): void => {
    const { links } = cluster;
    cluster.links = undefined;
    follower.isCutOff = true;
    for (let count = 0; count < writes; count++) cluster.submit(leader, deleteOf(kilobyte));
    follower.isCutOff = false;
    cluster.links = links;
  };
  return {
    ...{ cluster, leader, follower, followerId, write, burst },
    transfers: () => leader.running.counts.snapshotsSent.get(followerId) ?? { sending: 0, sent: 0, failed: 0 },
    lag: () => leader.running.appliedIndex - follower.running.appliedIndex,
    entries: () => leader.running.appliedIndex - leader.running.raft.firstIndex + 1,
    warnings: () => leader.events.filter((event) => event.type === "log" && event.text.includes("lacks more")).length,
  };
}

const none = { sending: 0, sent: 0, failed: 0 };
const one = { ...none, sent: 1 };

test.each([
  { bytes: 1_600, learners: 0 },
  { bytes: 3_300, learners: 1 },
])("one snapshot is enough under writes, at $bytes bytes a tick, with $learners learners", ({ bytes, learners }) => {
  const { write, transfers, lag, entries, warnings } = withLaggard(bytes, { missed: 100, learners });
  write(300);
  expect([transfers(), warnings()]).toEqual([one, 0]);
  expect(lag()).toBeLessThan(config.snapshotCatchUpEntries);
  expect(entries()).toBeLessThanOrEqual(usualEntriesMax);
});

test("a burst causes no snapshot, and the log shrinks afterwards without further writes", () => {
  const { cluster, burst, transfers, lag, entries } = withLaggard(3_300);
  burst(150);
  expect(entries()).toBeGreaterThan(4 * usualEntriesMax);
  cluster.pass(20_000);
  expect([transfers(), lag()]).toEqual([none, 0]);
  expect(entries()).toBeLessThanOrEqual(usualEntriesMax);
});

test("a receiver may be silent for a while after its snapshot", () => {
  const { cluster, write, transfers, follower, lag } = withLaggard(3_300, { missed: 100 });
  while (transfers().sent === 0) write(1);
  follower.isCutOff = true;
  write(80);
  follower.isCutOff = false;
  cluster.pass(10_000);
  expect([transfers(), lag()]).toEqual([one, 0]);
});

test("a follower that falls silent loses its entries", () => {
  const { write, burst, entries, cluster, follower } = withLaggard(1_600);
  burst(150);
  cluster.stop(follower);
  write(2 * cluster.config.electionTicks + config.snapshotEntries + 5);
  expect(entries()).toBeLessThanOrEqual(usualEntriesMax);
});

test("a follower that answers heartbeats but cannot write never takes more than the limit", () => {
  const { write, entries, follower, warnings } = withLaggard(100_000, {
    settings: { catchUpBytesMax: 50 * entryBytes },
  });
  follower.holdsWrites = true;
  let longest = 0;
  for (let tick = 0; tick < 300; tick++) {
    write(1);
    longest = Math.max(longest, entries());
  }
  expect(longest).toBeGreaterThan(2 * usualEntriesMax);
  expect(longest).toBeLessThanOrEqual(usualEntriesMax + 50);
  expect(warnings()).toBeGreaterThan(0);
});

test("above its lowest value, the limit is the size of the backend", () => {
  const keptFor = (storedKilobytes: number): number => {
    const { cluster, leader, burst, entries } = withLaggard(1_600, { settings: { thresholdMax: 1_000 } });
    const { links } = cluster;
    cluster.links = undefined;
    for (let count = 0; count < storedKilobytes; count++) cluster.submit(leader, putOf(`k${count}`, kilobyte));
    cluster.links = links;
    burst(150);
    return entries();
  };
  expect(keptFor(0)).toBeLessThan(100);
  expect(keptFor(200)).toBeGreaterThan(140);
});

test("a leader with a full disk keeps nothing for followers", () => {
  const { burst, entries, cluster, leader } = withLaggard(1_600);
  burst(300);
  cluster.reportDiskSpace(leader, true);
  cluster.pass(10_000);
  expect(entries()).toBeLessThanOrEqual(usualEntriesMax);
});
