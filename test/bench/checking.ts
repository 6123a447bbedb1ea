/*
 * Measures the linearizability check, and all checks together, on histories from a seeded generator. It reports CPU
 * time instead of elapsed time, so that other load on the machine matters less. The first round of each history
 * ("cold") includes the compilation by V8.
 *
 *     node test/bench/checking.ts [OPERATIONS [--json]]
 *
 * OPERATIONS is the size of the largest history. With --json it measures only that history and prints one JSON object.
 */
import { readFileSync } from "node:fs";
import { allChecks } from "../../scenarios/check/all.ts";
import { checkJepsen } from "../../scenarios/check/jepsen/jepsen.ts";
import { decideLinearizable } from "../../scenarios/check/order/linearizable.ts";
import { checkIndependentKeys } from "../../scenarios/check/order/values/independent-keys.ts";
import { compileHistory } from "../../scenarios/history/compile-history.ts";
import { parseHistory } from "../scenarios/check/history-kit.ts";
import { history, independentKeys, type KeyWorkload, type Workload } from "./history-load.ts";

function time<Result>(work: () => Result): { readonly ms: number; readonly result: Result } {
  const start = process.cpuUsage();
  const result = work();
  const { user, system } = process.cpuUsage(start);
  return { ms: (user + system) / 1_000, result };
}

function measure(
  name: string,
  load: Workload,
  rounds: number,
): { readonly compileMs: number; readonly checkMs: number } {
  const events = history(7, load);
  let compileMs = Number.POSITIVE_INFINITY;
  let warmMs = Number.POSITIVE_INFINITY;
  let coldMs = 0;
  let verdict = "";
  for (let round = 0; round < rounds; round++) {
    const compiled = time(() => compileHistory(events));
    const decided = time(() => decideLinearizable(compiled.result, 1_000_000_000));
    if (round === 0) coldMs = decided.ms;
    compileMs = Math.min(compileMs, compiled.ms);
    warmMs = Math.min(warmMs, decided.ms);
    verdict = `${decided.result.verdict} (${decided.result.method})`;
  }
  if (json) return { compileMs, checkMs: warmMs };
  const row = [name.padEnd(44), verdict.padEnd(20), `compile ${compileMs.toFixed(1)} ms`.padEnd(20)];
  const rss = Math.round(process.memoryUsage().rss / 1024 / 1024);
  console.log(...row, `check ${warmMs.toFixed(1)} ms warm, ${coldMs.toFixed(1)} cold`.padEnd(36), `${rss} MiB`);
  return { compileMs, checkMs: warmMs };
}

const json = process.argv.includes("--json");

const plain: Workload = {
  operations: 10_000,
  clients: 10,
  keys: 100,
  unknownPermille: 0,
  watch: false,
  revisions: true,
  staleReads: 0,
};
const largest = Number(process.argv[2] ?? 1_000_000);
if (json) {
  const load = { ...plain, operations: largest, keys: Math.max(100, largest / 100) };
  process.stdout.write(`${JSON.stringify({ operations: largest, ...measure("", load, 5) })}\n`);
  process.exit(0);
}
const sizes = [10_000, 100_000, 1_000_000].filter((size) => size <= largest);

for (const operations of sizes) {
  const load = { ...plain, operations, keys: Math.max(100, operations / 100) };
  measure(`revisions, ${operations}, all known`, load, 5);
  measure(`revisions, ${operations}, 5 % unknown, watcher`, { ...load, unknownPermille: 50, watch: true }, 3);
  measure(`revisions, ${operations}, 1 % unknown, no watcher`, { ...load, unknownPermille: 10 }, 3);
}
measure("revisions, 10000, 5 % unknown, one stale read", { ...plain, unknownPermille: 50, staleReads: 1 }, 5);
measure("blind, 1000, 10 keys", { ...plain, operations: 1_000, keys: 10, revisions: false }, 20);
measure("blind, 10000, 10 keys", { ...plain, keys: 10, revisions: false }, 5);
measure("blind, 100000, 100 keys", { ...plain, operations: 100_000, revisions: false }, 3);

/** Histories as Jepsen records them, right and with one wrong read. */
function measureKeys(kind: KeyWorkload["kind"], keys: number, clients: number): void {
  const load = { operations: 2_000, clients, keys, kind, values: 0, unknownPermille: 0 };
  const figures = [0, 1].map((wrongReads) => {
    const recorded = independentKeys(7, { ...load, wrongReads });
    const rounds = Array.from({ length: 5 }, () => time(() => checkIndependentKeys(recorded, 60_000_000)));
    const ms = Math.min(...rounds.map((round) => round.ms));
    return `${rounds[0]?.result.verdict} ${ms.toFixed(1)} ms warm, ${rounds[0]?.ms.toFixed(1)} cold`.padEnd(38);
  });
  console.log(`${kind}, 2000 operations, ${keys} keys, ${clients} clients`.padEnd(50), ...figures);
}
for (const clients of [1, 10, 50, 100]) {
  measureKeys("text", 10, clients);
  measureKeys("register", 10, clients);
  measureKeys("register", 1, clients);
}

const simulated = history(11, { ...plain, operations: 6_000, keys: 20, unknownPermille: 20, watch: true });
for (const rounds of [1, 20]) {
  const { ms } = time(() => {
    for (let round = 0; round < rounds; round++) {
      for (const check of allChecks()) check.check(simulated, { steps: 1_000_000 });
    }
  });
  console.log(
    `all checks of 6,000 operations, 2 % unknown, watcher: ${(ms / rounds).toFixed(1)} ms each (${rounds} rounds)`,
  );
}
const folder = new URL("../scenarios/check/histories/recorded-etcd/", import.meta.url);
const logs = Array.from({ length: 51 }, (_, at) =>
  readFileSync(new URL(`etcd_${String(at).padStart(3, "0")}.log`, folder), "utf8"),
);
for (let round = 0; round < 3; round++) {
  const { ms } = time(() => {
    for (const text of logs) {
      const parsed = parseHistory(text, "jepsen");
      if (parsed.type === "jepsen") checkJepsen(parsed, {}, 10_000_000);
    }
  });
  console.log(`51 recorded logs of one register, total: ${ms.toFixed(1)} ms`);
}
