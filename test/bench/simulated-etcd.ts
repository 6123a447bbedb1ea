/*
 * Measures stock etcd in the simulator: the CPU time of three members at 100 puts a second, beside three native members
 * of the same release, and the CPU time of a run before its first call.
 *
 *     npm run build && FAULTLINE_ETCD=… node test/bench/simulated-etcd.ts
 */

import { scenarioNamed } from "../../scenarios/catalog/index.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import { etcdPlanOf } from "../../sim/targets/etcd/builds.ts";
import { buildsOfTarget } from "../../sim/targets/etcd/etcd-builds.ts";
import { etcd } from "../../sim/targets/etcd/server.ts";
import { GuestWorld } from "../../sim/world/world.ts";
import { printFigure } from "./cost/figure.ts";
import { requireNeedsOf } from "./needs.ts";
import {
  BenchClient,
  cpuOfCluster,
  leaderOf,
  median,
  pause,
  putOf,
  startCluster,
  stock,
  stockRelease,
} from "./servers.ts";

requireNeedsOf(import.meta.filename);

const durationMs = 10_000;
const gapMs = 10;
const value = "v".repeat(256);
const keyOf = (put: number): string => `k${put % 100}`;

const steady = scenarioNamed("steady");
const builds = await buildsOfTarget(`etcd@${/\d+\.\d+\.\d+/.exec(stockRelease())?.[0]}`);
if (steady === undefined || builds === undefined) throw new Error("the scenario or the build is missing");
const base = etcdPlanOf(steady, 1, builds);
const calls = Array.from({ length: durationMs / gapMs }, (_, put) => ({
  id: put + 1,
  atMs: put * gapMs,
  operation: { op: "put", key: keyOf(put), value } as const,
}));
const plan: Plan = {
  ...base,
  members: base.members.map((member) => ({ ...member, config: {} })),
  link: { minDelayMs: 0, maxDelayMs: 0, lossPpm: 0, duplicatePpm: 0, reorderPpm: 0 },
  syncMs: { min: 0, max: 1 },
  clients: [{ client: 1, home: 0, timeoutMs: 5_000, failover: false, calls }],
  watches: [],
  phases: { ...base.phases, safetyMs: durationMs },
};

function cpuMsOf(work: () => void): number {
  const before = process.cpuUsage();
  work();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1_000;
}

function simulated() {
  const world = new GuestWorld(plan, etcd, { untilMs: durationMs });
  const startMs = cpuMsOf(() => {
    world.start();
    while (world.run.recorder.history.length === 0 && world.step());
  });
  const loadMs = cpuMsOf(() => {
    while (world.step());
  });
  world.close();
  return { startMs, loadMs };
}

async function nativeMs(): Promise<number> {
  const cluster = await startCluster(stock, 3, []);
  const client = new BenchClient((await leaderOf(cluster)).clientPort);
  const [beforeMs, beganMs] = [cpuOfCluster(cluster), performance.now()];
  for (const { id, atMs } of calls) {
    await pause(beganMs + atMs - performance.now());
    await client.ask(putOf(keyOf(id), Buffer.from(value)));
  }
  const usedMs = cpuOfCluster(cluster) - beforeMs;
  client.close();
  await cluster.close();
  return usedMs;
}

// The first run compiles the functions, and initializes the packages.
const runs = [1, 2, 3, 4].map(simulated).slice(1);
const what = "three etcd members at 100 puts/s, simulated against native";
printFigure({
  what,
  unit: "times the CPU",
  value: median(runs.map(({ loadMs }) => loadMs)) / (await nativeMs()),
});
const startMs = median(runs.map((run) => run.startMs));
printFigure({ what: "a run on etcd before its first call", unit: "ms of CPU", value: startMs });
printFigure({ what: "a thread that runs etcd", unit: "MB", value: process.memoryUsage.rss() / 1e6 });
process.exit(0);
