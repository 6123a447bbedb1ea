/*
 * Compares throughput, latency and CPU time of our members and a stock etcd. Both clusters run at the same time and get
 * load in turns, so that other load on the machine affects both. Prints one line for each call and number of clients,
 * with medians over the rounds. CPU time is the sum of all members, divided by the calls.
 *
 * V8 needs tens of thousands of calls to compile a member's code, which take longer on a slower machine. So the warm-up
 * counts calls instead of seconds. The first line has the turn before it, with `isWarm: false`.
 *
 *     npx tsc -b && node test/bench/pair.ts [--members 1|3] [--rounds 3] [--seconds 3] [--clients 1,64,256]
 *         [--calls put,range] [--dist <other checkout>/dist/faultline.js] [--node <other>/bin/node] [--stock]
 *
 * --dist and --node replace the stock etcd by another build of Faultline, or by a member on another Node. With --stock as
 * well, all three take turns, and each reference has its own line. With three members, connections are distributed over
 * all of them in turn, beginning with the leader.
 */
import { spawn } from "node:child_process";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { type LoadResult, runLoad } from "./load.ts";
import { requireNeedsOf } from "./needs.ts";
import {
  type Cluster,
  cpuOfCluster,
  leaderOf,
  median,
  otherBuild,
  ours,
  root,
  startCluster,
  stock,
} from "./servers.ts";

const { values } = parseArgs({
  options: {
    members: { type: "string", default: "1" },
    rounds: { type: "string", default: "3" },
    seconds: { type: "string", default: "3" },
    clients: { type: "string", default: "64,256" },
    calls: { type: "string", default: "put,range" },
    dist: { type: "string" },
    node: { type: "string" },
    stock: { type: "boolean", default: false },
  },
});
const members = Number(values.members);
const hasOther = values.dist !== undefined || values.node !== undefined;
const hasStock = !hasOther || values.stock;
if (hasStock) requireNeedsOf(import.meta.filename);

const warmUpCalls = 100_000;

interface Round {
  readonly callsPerSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly failed: number;
  readonly cpuMicroseconds: number;
}

/** Runs the load generator in a separate process, so that it and the server can use one core each. */
async function load(cluster: Cluster, call: string, clients: number): Promise<Round> {
  const leader = await leaderOf(cluster);
  const servers = [leader, ...cluster.servers.filter((server) => server !== leader)];
  const generator = spawn(
    process.execPath,
    [
      ...[join(import.meta.dirname, "load.ts"), "--call", call],
      ...["--port", servers.map(({ clientPort }) => clientPort).join(",")],
      ...["--connections", String(cluster.servers.length === 1 ? 4 : 6)],
      ...["--clients", String(clients), "--seconds", values.seconds, "--warmup", "1"],
    ],
    { cwd: root, stdio: ["ignore", "pipe", "inherit"] },
  );
  let printed = "";
  let cpuBefore = 0;
  let cpuAfter = 0;
  generator.stdout.on("data", (piece: Buffer) => {
    printed += piece;
    if (cpuBefore === 0) cpuBefore = cpuOfCluster(cluster);
    cpuAfter = cpuOfCluster(cluster);
  });
  await new Promise((resolve) => generator.once("close", resolve));
  const result = JSON.parse(printed.slice("warm\n".length)) as LoadResult;
  const calls = result.callsPerSecond * Number(values.seconds);
  return { ...result, cpuMicroseconds: (1_000 * (cpuAfter - cpuBefore)) / calls };
}

async function warmUp({ servers }: Cluster, call: string): Promise<void> {
  const ports = servers.map(({ clientPort }) => clientPort);
  const size = { clients: 128, connections: 6, keys: 10_000, valueBytes: 256, warmupMs: 0, durationMs: 0 };
  await runLoad({ ...size, ports, call: call === "put" ? "put" : "range", callsMax: warmUpCalls });
}

interface Setting {
  readonly call: string;
  readonly clients: number;
  readonly isWarm: boolean;
}

/** @param clusters ours is the first */
async function compare(clusters: readonly Cluster[], setting: Setting): Promise<void> {
  const rounds = new Map<Cluster, Round[]>(clusters.map((cluster) => [cluster, []]));
  for (let round = 0; round < (setting.isWarm ? Number(values.rounds) : 1); round++) {
    for (const cluster of clusters) rounds.get(cluster)?.push(await load(cluster, setting.call, setting.clients));
  }
  const [own, ...references] = [...rounds].map(([cluster, of]) => ({
    name: cluster.target.name,
    callsPerSecond: Math.round(median(of.map((round) => round.callsPerSecond))),
    cpuMicroseconds: Math.round(median(of.map((round) => round.cpuMicroseconds))),
    p50Ms: median(of.map((round) => round.p50Ms)),
    p99Ms: median(of.map((round) => round.p99Ms)),
    failed: of.reduce((sum, round) => sum + round.failed, 0),
  }));
  if (own === undefined) throw new Error("expected our cluster first");
  for (const other of references) {
    const ratio = Number((own.callsPerSecond / other.callsPerSecond).toFixed(2));
    process.stdout.write(`${JSON.stringify({ members, ...setting, ours: own, other, ratio })}\n`);
  }
}

async function main(): Promise<void> {
  const clusters: Cluster[] = [];
  try {
    clusters.push(await startCluster(ours, members));
    if (hasStock) clusters.push(await startCluster(stock, members));
    if (hasOther) clusters.push(await startCluster(otherBuild(values), members));
    const [calls, counts] = [values.calls.split(","), values.clients.split(",").map(Number)];
    await compare(clusters, { call: calls[0] ?? "put", clients: counts[0] ?? 1, isWarm: false });
    for (const call of calls) {
      for (const cluster of clusters) await warmUp(cluster, call);
      for (const clients of counts) await compare(clusters, { call, clients, isWarm: true });
    }
  } finally {
    for (const cluster of clusters) await cluster.close();
  }
}

await main();
process.exit(0);
