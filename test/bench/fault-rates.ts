/*
 * Counts the faults that the simulator and the drills make on a store in a minute.
 */

import { spawnSync } from "node:child_process";
import type { SearchSummary } from "../../chaos/cli/drill/summary.ts";
import { faultlineCommand } from "../../chaos/cluster/programs.ts";
import type { HistoryEvent } from "../../scenarios/history/history.ts";
import { isGuestPlan } from "../../scenarios/plan/any-plan.ts";
import { faultNames, faultTable } from "../../scenarios/plan/faults/faults.ts";
import { PlanSearch } from "../../scenarios/search/plan-search.ts";
import { SimRandom } from "../../sim/machine/random.ts";
import { defaultMode } from "../../sim/scopes/scope.ts";
import { guestOfTarget } from "../../sim/targets/guest-targets.ts";
import { subjectOf } from "../../sim/targets/subject-of.ts";
import { cpuS } from "./cost/cpu-time.ts";

/** Without stalls, of which a history has hundreds, and without the moments that only lead to a fault. */
const counted: readonly string[] = faultNames.filter(
  (name) => !faultTable[name].isRepair && name !== "stall" && name !== "interrupt",
);

/** The faults that a run has made. */
export const faultsOf = (history: readonly HistoryEvent[]): number =>
  history.reduce((sum, event) => {
    if (event.type !== "fault" || !counted.includes(event.fault)) return sum;
    return sum + (event.result === "done" ? 1 : event.withdraws === undefined ? 0 : -1);
  }, 0);

/** Compiles the server, if it is in Go. */
export async function subjectNamed(text: string) {
  const guest = await guestOfTarget(text);
  if (guest === undefined) throw new Error(`${text} is no guest`);
  return subjectOf(guest);
}

/**
 * Runs plans of the search on one thread of the built product. The CPU time includes
 * that of native guests and of V8's compilers.
 */
export async function simulatedFaultsPerMinute(target: string, runs: number): Promise<number> {
  const built = new URL("../../dist/sim/search/pool.js", import.meta.url).href;
  const { Pool }: typeof import("../../sim/search/pool.ts") = await import(built);
  const { searched: scenario, profile, complete } = await subjectNamed(target);
  // Successive seeds would have steady and heavy loads four times as often as a search takes them.
  const search = new PlanSearch({
    scenario,
    profile,
    firstSeed: 1,
    seedStep: 1,
    randomOf: (seed) => new SimRandom(seed),
  });
  const { signal } = new AbortController();
  const pool = new Pool({ jobs: 1, mode: defaultMode, signal, areRunsLong: true });
  const beganS = cpuS();
  let faults = 0;
  try {
    for (let done = 0; done < runs; done++) {
      const plan = complete(search.next());
      const result = isGuestPlan(plan) ? await pool.runOnGuests(plan, { keep: true }) : undefined;
      if (result === undefined) throw new Error(`seed ${plan.seed} did not run on ${target}`);
      faults += faultsOf(result.history);
      process.stderr.write(`${target}: run ${done + 1} of ${runs}, ${Math.round(cpuS() - beganS)} CPU s\n`);
    }
    return (faults * 60) / (cpuS() - beganS);
  } finally {
    await pool.close();
  }
}

/** For each minute of real time. */
export function drilledFaultsPerMinute(target: string, searchS: number, out: string): number {
  const flags = ["--search-s", `${searchS}`, "--shrink-s", "0", "--seed", "1", "--json", "--out", out];
  const { command, args } = faultlineCommand("drill", "--target", target, ...flags);
  const { status, stdout, stderr } = spawnSync(command, args, { encoding: "utf8" });
  if (status !== 0 && status !== 1) throw new Error(`the search ended with ${status}:\n${stderr}${stdout}`);
  const { faults, seconds }: SearchSummary = JSON.parse(stdout);
  return (faults * 60) / seconds;
}
