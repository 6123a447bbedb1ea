/*
 * What three members with a large store go through while clients write to the leader. The situations run in this order on
 * one cluster, with the default flags except for the quota.
 */
import { outrunLog, rolesOf } from "../returning-follower.ts";
import {
  anonymousMb,
  BenchClient,
  type Cluster,
  cpuMs,
  leaderOf,
  pause,
  putOf,
  type Server,
  statusOf,
  termOf,
  until,
} from "../servers.ts";
import type { Probe } from "./probe.ts";
import { noiseOf, type Store, storePut, transactionOf } from "./stores.ts";
import { underWrites, type Writes } from "./writer.ts";

export interface Figure {
  readonly unit: string;
  readonly value: number;
  /** Absent: less. */
  readonly better?: "more";
}

interface Setting {
  readonly cluster: Cluster;
  readonly store: Store;
  readonly probe: Probe;
  readonly scale: number;
}

export interface Situation {
  readonly name: string;
  /** Absent: it is measured with each store. */
  readonly onlyStore?: string;
  titleAt(scale: number): string;
  measure(setting: Setting): Promise<readonly Figure[]>;
}

const intervalSecondsAt = (scale: number): number => Math.max(1, 30 * scale);

export const situations: readonly Situation[] = [
  { name: "restart", titleAt: () => "restart of a follower, 100 puts/s", measure: restart },
  { name: "catch-up", titleAt: () => "catch-up by snapshot, 1,000 puts/s", measure: catchUp },
  { name: "defragment", titleAt: () => "defragmentation of the leader, 1,000 puts/s", measure: defragment },
  {
    name: "compact",
    onlyStore: "keys",
    titleAt: (scale) => `a compaction every ${Number(intervalSecondsAt(scale).toFixed(1))} s, 2,000 puts/s`,
    measure: compact,
  },
];

/** Longer than an election timeout, so that an election which a situation has caused is counted. */
const settleMs = 2_500;

const hotPut = (number: number) => putOf(`/hot/${number % 1_000}`, noiseOf(number, 256));

/** Each tenth put overwrites a key of the store. The others are small, like the renewals of Kubernetes' leases. */
const mixedWrites = (store: Store, perSecond: number): Writes => ({
  perSecond,
  requestOf: (number) => (number % 10 === 0 ? storePut(store, number) : hotPut(number)),
});

async function restart({ cluster, store }: Setting): Promise<readonly Figure[]> {
  const { leader, away } = await rolesOf(cluster);
  const [, figures] = await underWrites(leader, mixedWrites(store, 100), async () => {
    await pause(1_000);
    await away.kill("SIGKILL");
    const { ms } = await startAndCatchUp(leader, away);
    return [
      { unit: "ms until it has caught up", value: ms },
      { unit: "its CPU ms", value: cpuMs(away) },
      { unit: "its anonymous MB", value: anonymousMb(away) },
    ];
  });
  return figures;
}

async function catchUp(setting: Setting): Promise<readonly Figure[]> {
  const { cluster, store } = setting;
  const absence = await rolesOf(cluster);
  const { leader, away } = absence;
  await away.kill("SIGKILL");
  // The leader keeps its log for a follower until it notices that the follower is gone.
  await pause(2 * settleMs);
  await outrunLog(absence, 20_000);
  const others = cluster.servers.filter((server) => server !== away);
  const before = await snapshotsOf(others);
  const [ofLeader, { ms, peakMb }] = await observed(setting, leader, mixedWrites(store, 1_000), () =>
    startAndCatchUp(leader, away),
  );
  const after = await snapshotsOf(others);
  if (after.sent === before.sent) throw new Error(`${away.name} has caught up without a snapshot`);
  return [
    { unit: "ms until the follower has caught up", value: ms },
    { unit: "snapshots sent", value: after.sent - before.sent },
    { unit: "failed transfers", value: after.failed - before.failed },
    { unit: "anonymous MB of the follower", value: peakMb },
    ...ofLeader,
  ];
}

async function defragment(setting: Setting): Promise<readonly Figure[]> {
  const leader = await leaderOf(setting.cluster);
  const [ofLeader, ms] = await observed(setting, leader, mixedWrites(setting.store, 1_000), async () => {
    const client = new BenchClient(leader.clientPort);
    const beganMs = performance.now();
    await client.call("/etcdserverpb.Maintenance/Defragment", new Uint8Array(), 300_000).finally(() => client.close());
    return performance.now() - beganMs;
  });
  return [{ unit: "ms", value: ms }, ...ofLeader];
}

/** The size in use has levelled off if it no longer grows after the first compaction has had its interval. */
async function compact(setting: Setting): Promise<readonly Figure[]> {
  const leader = await leaderOf(setting.cluster);
  const writes: Writes = {
    perSecond: 200,
    requestOf: (number) => transactionOf(Array.from({ length: 10 }, (_none, put) => hotPut(10 * number + put))),
  };
  const client = new BenchClient(leader.clientPort);
  const [ofLeader, sizes] = await observed(setting, leader, writes, async () => {
    const sizes: Figure[] = [];
    for (let intervals = 0; intervals <= 4; intervals++) {
      if (intervals > 0) await pause(1_000 * intervalSecondsAt(setting.scale));
      const { revision, dbSizeInUseBytes } = await statusOf(leader, 60_000);
      const when = intervals === 0 ? "at the start" : `after interval ${intervals}`;
      sizes.push({ unit: `MB in use ${when}`, value: dbSizeInUseBytes / 1e6 });
      if (intervals < 4) await client.ask({ type: "compact", revision, physical: false }, 60_000);
    }
    return sizes;
  }).finally(() => client.close());
  return [...sizes, ...ofLeader];
}

/** Runs `body` under writes, and returns what the leader and its clients went through. */
async function observed<Result>(
  { cluster, probe }: Setting,
  leader: Server,
  writes: Writes,
  body: () => Promise<Result>,
): Promise<[readonly Figure[], Result]> {
  const { raftTerm } = await statusOf(leader, 60_000);
  const [probed, [written, result]] = await probe.during(leader, () =>
    underWrites(leader, writes, async () => {
      await pause(500);
      const result = await body();
      await pause(settleMs);
      return result;
    }),
  );
  const figures = [
    { unit: "CPU ms, longest stall", value: probed.stallMs },
    { unit: "ms, slowest write", value: written.slowestMs },
    { unit: "failed writes", value: written.failed },
    { unit: "writes left out while 256 waited", value: written.leftOut },
    { unit: "changes of term", value: (await termOf(cluster)) - raftTerm },
    { unit: "anonymous MB of the leader", value: probed.anonymousMb },
    { unit: "resident MB of the leader", value: probed.residentMb },
  ];
  return [figures, result];
}

/** A follower has caught up when it has applied what the leader had at most 0.3 s earlier. */
async function startAndCatchUp(
  leader: Server,
  away: Server,
): Promise<{ readonly ms: number; readonly peakMb: number }> {
  const startedMs = performance.now();
  away.start();
  let peakMb = 0;
  await until(`${away.name} has caught up`, async () => {
    const { appliedIndex } = await statusOf(leader, 60_000);
    await pause(50);
    // The call fails while the member does not serve yet.
    const status = await statusOf(away, 250).catch(() => undefined);
    peakMb = Math.max(peakMb, anonymousMb(away));
    return (status?.appliedIndex ?? 0) >= appliedIndex;
  });
  return { ms: performance.now() - startedMs, peakMb };
}

/** Sums the transfers of snapshots by these members. etcd has no line for a count of 0. */
async function snapshotsOf(servers: readonly Server[]): Promise<{ readonly sent: number; readonly failed: number }> {
  const pages = await Promise.all(
    servers.map(async ({ clientPort }) => (await fetch(`http://127.0.0.1:${clientPort}/metrics`)).text()),
  );
  const sumOf = (name: string): number =>
    [...pages.join("\n").matchAll(new RegExp(`^etcd_network_snapshot_send_${name}\\{.*\\} (\\S+)$`, "gm"))].reduce(
      (sum, [, count]) => sum + Number(count),
      0,
    );
  return { sent: sumOf("success"), failed: sumOf("failures") };
}
