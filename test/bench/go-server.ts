/*
 * Measures a Go server in the simulator: the faults a minute of one thread on NATS beside those of its drills, the
 * memory of that thread, and the CPU time from an edit of the example to its first run.
 *
 *     npm run build && node --import tsx test/bench/go-server.ts [--search-s 240]
 */
import { appendFileSync, cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { raftKvFolder } from "../real-bugs/raft-kv-mistakes.ts";
import { cpuS } from "./cost/cpu-time.ts";
import { printFigure } from "./cost/figure.ts";
import { drilledFaultsPerMinute, simulatedFaultsPerMinute, subjectNamed } from "./fault-rates.ts";

const { values } = parseArgs({ options: { "search-s": { type: "string", default: "240" } } });
const searchS = Number(values["search-s"]);
const target = "nats@2.15.3";
const out = mkdtempSync(join(tmpdir(), "faultline-bench-go-server-"));

async function cpuSAfterEdit(): Promise<number> {
  const folder = join(out, "raft-kv");
  cpSync(raftKvFolder, folder, { recursive: true });
  await subjectNamed(join(folder, "kv.ts"));
  appendFileSync(join(folder, "main.go"), `\nfunc init() { log.Print(${Date.now()}) }\n`);
  const before = cpuS();
  await subjectNamed(join(folder, "kv.ts"));
  return cpuS() - before;
}

try {
  const simulated = await simulatedFaultsPerMinute(target, { seconds: searchS / 2 });
  const peakMb = process.resourceUsage().maxRSS / 1_000;
  const drilled = drilledFaultsPerMinute(target, searchS, out);
  printFigure({ what: "drills on NATS", unit: "faults a minute", value: drilled });
  const what = "one simulating thread on NATS; the goal is ten times the drills";
  printFigure({ what, unit: "faults a minute", value: simulated, atLeast: 10 * drilled });
  printFigure({ what: "a thread that runs NATS", unit: "MB", value: peakMb, atMost: 1_000 });
  const value = await cpuSAfterEdit();
  printFigure({ what: "from an edit of the example to its first run", unit: "CPU s", value, atMost: 15 });
} finally {
  rmSync(out, { recursive: true, force: true });
}
