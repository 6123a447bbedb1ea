/*
 * Measures a Go server in the simulator: the faults a minute of one thread on NATS beside those of its drills, the
 * memory of that thread, and the CPU time from an edit of the example to its first run.
 *
 *     npm run build && node --import tsx test/bench/go-server.ts [--search-s 240]
 */
import { spawnSync } from "node:child_process";
import { appendFileSync, cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { faultlineCommand } from "../../chaos/cluster/programs.ts";
import type { SearchSummary } from "../../chaos/drill/search/summary.ts";
import type { HistoryEvent } from "../../scenarios/history/history.ts";
import { faultNames, faultTable } from "../../scenarios/plan/faults.ts";
import { guestOfTarget } from "../../sim/campaign/guest-targets.ts";
import { guestScope } from "../../sim/guest/scope.ts";
import { subjectOf } from "../../sim/guest/subject-of.ts";
import { raftKvFolder } from "../real-bugs/raft-kv-mistakes.ts";
import { cpuS } from "./cost/cpu-time.ts";
import { printFigure } from "./cost/figure.ts";

const { values } = parseArgs({ options: { "search-s": { type: "string", default: "240" } } });
const target = "nats@2.15.3";
const out = mkdtempSync(join(tmpdir(), "faultline-bench-go-server-"));

/** Without stalls, of which a history has hundreds, and without the moments that only lead to a fault. */
const counted: readonly string[] = faultNames.filter(
  (name) => !faultTable[name].isRepair && name !== "stall" && name !== "interrupt",
);

const faultsOf = (history: readonly HistoryEvent[]): number =>
  history.reduce((sum, event) => {
    if (event.type !== "fault" || !counted.includes(event.fault)) return sum;
    return sum + (event.result === "done" ? 1 : event.withdraws === undefined ? 0 : -1);
  }, 0);

async function subjectNamed(text: string) {
  const guest = await guestOfTarget(text);
  if (guest === undefined) throw new Error(`${text} is no Go server`);
  return subjectOf(guest);
}

async function simulatedFaultsPerMinute(): Promise<number> {
  const subject = await subjectNamed(target);
  const beganMs = performance.now();
  let faults = 0;
  for (let seed = 1; performance.now() - beganMs < 500 * Number(values["search-s"]); seed++) {
    faults += faultsOf((await guestScope.run(subject.planOf(subject.searched, seed))).history);
  }
  return (faults * 60_000) / (performance.now() - beganMs);
}

function drilledFaultsPerMinute(): number {
  const flags = ["--search-s", values["search-s"], "--shrink-s", "0", "--seed", "1", "--json", "--out", out];
  const { command, args } = faultlineCommand("drill", "--target", target, ...flags);
  const { status, stdout, stderr } = spawnSync(command, args, { encoding: "utf8" });
  if (status !== 0 && status !== 1) throw new Error(`the search ended with ${status}:\n${stderr}${stdout}`);
  const { faults, seconds }: SearchSummary = JSON.parse(stdout);
  return (faults * 60) / seconds;
}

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
  const simulated = await simulatedFaultsPerMinute();
  const peakMb = process.resourceUsage().maxRSS / 1_000;
  const drilled = drilledFaultsPerMinute();
  printFigure({ what: "drills on NATS", unit: "faults a minute", value: drilled });
  const what = "one simulating thread on NATS; the goal is ten times the drills";
  printFigure({ what, unit: "faults a minute", value: simulated, atLeast: 10 * drilled });
  printFigure({ what: "a thread that runs NATS", unit: "MB", value: peakMb, atMost: 1_000 });
  const value = await cpuSAfterEdit();
  printFigure({ what: "from an edit of the example to its first run", unit: "CPU s", value, atMost: 15 });
} finally {
  rmSync(out, { recursive: true, force: true });
}
