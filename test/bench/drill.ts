/*
 * Measures drills. The load generator and a recording drill take turns on the same three members, each with 64 clients
 * that put values of 256 bytes. Then a search runs on our members. The time that it spends on starting, settling and
 * checking includes the exercises, which are tests themselves.
 *
 *     npm run build && node --import tsx test/bench/drill.ts [--search-s 150]
 */
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { faultlineCommand } from "../../chaos/cluster/programs.ts";
import { LoadClient } from "../../chaos/drill/load/load-client.ts";
import { runPlan } from "../../chaos/drill/load/plan-runner.ts";
import { generateDrill } from "../../chaos/drill/record/drill-plans.ts";
import type { SearchSummary } from "../../chaos/drill/search/summary.ts";
import { type Cluster, startCluster } from "../../index.ts";
import { HistoryWriter } from "../../reports/files/run-directory.ts";
import steady from "../../scenarios/catalog/steady.ts";
import { grouped } from "../../scenarios/generate/workload/groups.ts";
import { puts } from "../../scenarios/generate/workload/register.ts";
import { Recorder } from "../../scenarios/session/recorder.ts";
import { printFigure } from "./cost/figure.ts";
import { runLoad } from "./load.ts";
import { median } from "./servers.ts";

const { values } = parseArgs({ options: { "search-s": { type: "string", default: "150" } } });
const out = mkdtempSync(join(tmpdir(), "faultline-bench-drill-"));
const [clients, keys, valueBytes, warmupMs, durationMs, rounds] = [64, 100, 256, 1_000, 2_000, 3];

/** More calls than any cluster takes. Like the generator, the plan has no watchers. */
const plan = {
  ...generateDrill(
    {
      ...steady,
      workload: grouped({ keys, groups: [{ clients, callsPerSecond: 60_000, sources: [puts(1, { valueBytes })] }] }),
      durationMs: { sim: 0, real: warmupMs + durationMs },
      settleMs: 0,
    },
    1,
  ),
  watches: [],
};

async function drillCallsPerSecond({ members }: Cluster): Promise<number> {
  const file = new HistoryWriter(join(out, "history.jsonl"));
  const recorder = new Recorder({ plan, sink: (event) => file.append(event) });
  const loadClients = members.map(({ endpoint }) => new LoadClient(endpoint, undefined));
  const zeroMs = performance.now();
  await runPlan({
    plan,
    recorder,
    members: members.map(({ name }) => name),
    clients: loadClients,
    servesClients: () => true,
    nowMs: () => performance.now() - zeroMs,
    makeFault: async () => undefined,
    signal: AbortSignal.timeout(warmupMs + durationMs),
  });
  for (const client of loadClients) client.close();
  file.close();
  const answered = recorder.history.filter((it) => it.type === "return" && it.outcome === "ok" && it.atMs >= warmupMs);
  return (answered.length * 1_000) / durationMs;
}

async function compareCalls(target: "faultline" | "etcd"): Promise<void> {
  const cluster = await startCluster({ members: 3, target });
  try {
    const ports = cluster.members.map(({ endpoint }) => Number(new URL(endpoint).port));
    const load = { ports, call: "put", clients, connections: 3, warmupMs, durationMs, keys, valueBytes } as const;
    const figures = { generator: [] as number[], drill: [] as number[] };
    for (let round = 0; round < rounds; round++) {
      figures.generator.push((await runLoad(load)).callsPerSecond);
      figures.drill.push(await drillCallsPerSecond(cluster));
    }
    const what = `recording drill on ${target}; the goal is half of the load generator's calls`;
    printFigure({ what, unit: "calls/s", value: median(figures.drill), atLeast: median(figures.generator) / 2 });
  } finally {
    await cluster.close();
  }
}

function measureSearch(): void {
  const flags = ["--search-s", values["search-s"], "--shrink-s", "0", "--seed", "1", "--json", "--out", out];
  const { command, args } = faultlineCommand("drill", ...flags);
  const { status, stdout, stderr } = spawnSync(command, args, { encoding: "utf8" });
  if (status !== 0) throw new Error(`the search ended with ${status}:\n${stderr}${stdout}`);
  const { faults, seconds, overheadPercent }: SearchSummary = JSON.parse(stdout);
  printFigure({ what: "search", unit: "faults a minute", value: (faults * 60) / seconds, atLeast: 40 });
  printFigure({ what: "search: starting, settling and checking", unit: "%", value: overheadPercent, atMost: 25 });
}

try {
  for (const target of ["faultline", "etcd"] as const) await compareCalls(target);
  measureSearch();
} finally {
  rmSync(out, { recursive: true, force: true });
}
