/*
 * Measures the puts of a single client on three members: at the leader of a cluster that has just started, then at the
 * leader and at a follower after a warm-up. V8 compiles a member's code during its first puts, so the first figures differ.
 * Our cluster and a stock etcd take short turns. CPU time is the sum of all members.
 *
 *     npm run build && node test/bench/one-client.ts [--rounds 7] [--turn-ms 500] [--warmup-puts 20000]
 */
import { parseArgs } from "node:util";
import { type LoadOptions, type LoadResult, runLoad } from "./load.ts";
import { requireNeedsOf } from "./needs.ts";
import { type Cluster, cpuOfCluster, leaderOf, type Server } from "./servers.ts";
import { type Pair, printMedians, sideBySide } from "./side-by-side.ts";

requireNeedsOf(import.meta.filename);

const { values } = parseArgs({
  options: {
    rounds: { type: "string", default: "7" },
    "turn-ms": { type: "string", default: "500" },
    "warmup-puts": { type: "string", default: "20000" },
  },
});
const durationMs = Number(values["turn-ms"]);
const puts = { call: "put", connections: 1, warmupMs: 0, durationMs, keys: 10_000, valueBytes: 256 } as const;

async function putAt({ clientPort }: Server, load: Pick<LoadOptions, "clients" | "callsMax">): Promise<LoadResult> {
  const result = await runLoad({ ...puts, ...load, ports: [clientPort] });
  if (result.failed > 0) throw new Error(`${result.failed} puts failed`);
  return result;
}

async function followerOf(cluster: Cluster): Promise<Server> {
  const leader = await leaderOf(cluster);
  const follower = cluster.servers.find((server) => server !== leader);
  if (follower === undefined) throw new Error("the cluster has no follower");
  return follower;
}

async function measure(pair: Pair, place: string, serverOf: (cluster: Cluster) => Promise<Server>): Promise<void> {
  const turns = await pair.inTurns(Number(values.rounds), async (cluster) => {
    const server = await serverOf(cluster);
    const cpuBeforeMs = cpuOfCluster(cluster);
    const result = await putAt(server, { clients: 1 });
    const calls = (result.callsPerSecond * durationMs) / 1_000;
    return { ...result, cpuMicroseconds: (1_000 * (cpuOfCluster(cluster) - cpuBeforeMs)) / calls };
  });
  const what = `put, three members, one client ${place}`;
  printMedians(turns, "callsPerSecond", { what, unit: "calls/s", better: "more" });
  printMedians(turns, "p99Ms", { what, unit: "ms, p99", better: "less" });
  printMedians(turns, "cpuMicroseconds", { what, unit: "µs of CPU a call", better: "less" });
}

await sideBySide(3, [], async (pair) => {
  await measure(pair, "at the leader, just started", leaderOf);
  await pair.each(async (cluster) => {
    await putAt(await leaderOf(cluster), { clients: 4, callsMax: Number(values["warmup-puts"]) / 2 });
    await putAt(await followerOf(cluster), { clients: 4, callsMax: Number(values["warmup-puts"]) / 2 });
  });
  await measure(pair, "at the leader", leaderOf);
  await measure(pair, "at a follower", followerOf);
});
process.exit(0);
