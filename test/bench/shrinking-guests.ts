/*
 * Shrinks failures of simulated servers. Each ends at 20 parts, or after the CPU time of 30 runs of its search.
 *
 *     node test/bench/shrinking-guests.ts TARGET... [--seed 1] [--attempts]
 *
 * It searches each target for one failure, in at most 40 runs. `--attempts` prints each run of the shrinking.
 */

import { parseArgs } from "node:util";
import type { AnyPlan } from "../../scenarios/plan/any-plan.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import { PlanSearch } from "../../scenarios/search/plan-search.ts";
import { callsOf, sizeOf } from "../../scenarios/search/shrink/shrink-plan.ts";
import type { RunResult } from "../../scenarios/verdict/run-result.ts";
import { SimRandom } from "../../sim/machine/random.ts";
import { defaultMode, type RunMode } from "../../sim/scopes/scope.ts";
import { showingCauseOf, shrinkFailure } from "../../sim/search/shrink-failure.ts";
import { setV8Flags } from "../../sim/search/v8-flags.ts";
import { guestOfTarget } from "../../sim/targets/guest-targets.ts";
import { guestScope } from "../../sim/targets/scope.ts";
import { scopeOf } from "../../sim/targets/scope-of-plan.ts";
import { subjectOf } from "../../sim/targets/subject-of.ts";
import { cpuS } from "./cost/cpu-time.ts";
import { printFigure } from "./cost/figure.ts";

const goal = { parts: 20, runs: 30 };
const searchRuns = { min: 4, max: 40 };

const { values, positionals: targets } = parseArgs({
  allowPositionals: true,
  options: {
    seed: { type: "string", default: "1" },
    attempts: { type: "boolean" },
  },
});
if (targets.length === 0) throw new Error("give one or more targets, as for --target");

const runOf = (plan: Plan, untilMs?: number) => guestScope.run(plan, { ...defaultMode, untilMs, isAttempt: true });

/** Returns the first failure, and the mean CPU time of a run. The first run warms V8 up, so its time does not count. */
async function search(target: string) {
  const guest = await guestOfTarget(target);
  if (guest === undefined) throw new Error(`${target} is no simulated server`);
  const { searched: scenario, profile, complete } = subjectOf(guest);
  const randomOf = (seed: number) => new SimRandom(seed);
  const plans = new PlanSearch({ scenario, profile, firstSeed: Number(values.seed), seedStep: 1, randomOf });
  let failed: RunResult | undefined;
  let [runs, warmS] = [0, 0];
  while (runs < (failed === undefined ? searchRuns.max : searchRuns.min)) {
    const run = await runOf(complete(plans.next()));
    if (run.verdict === "violated") failed ??= run;
    if (++runs === 1) warmS = cpuS();
  }
  if (failed === undefined) console.error(`${target}: none of ${runs} runs has failed`);
  return { failed, runS: (cpuS() - warmS) / (runs - 1) };
}

const partsText = ({ faults, clients, watches, phases }: Plan): string =>
  `${faults.length} faults, ${clients.length} clients, ${callsOf(clients).length} calls, ${watches.length} watches, ${phases.safetyMs} ms`;

/** Returns whether the failure has met the goal. */
async function shrink(target: string, failed: RunResult, runS: number) {
  const beganS = cpuS();
  const spentRuns = (): number => (cpuS() - beganS) / runS;
  let runsAtGoal: number | undefined;
  const onProgress = (plan: AnyPlan): void => {
    if (scopeOf(plan).sizeOf(plan) <= goal.parts) runsAtGoal ??= spentRuns();
  };
  const runOnGuests = async (plan: Plan, { untilMs }: Pick<RunMode, "untilMs"> = {}) => {
    const run = await runOf(plan, untilMs);
    if (values.attempts) console.error(`  ${spentRuns().toFixed(1)}, ${run.verdict}: ${partsText(plan)}`);
    return run;
  };
  const mayGoOn = (): boolean => runsAtGoal === undefined && spentRuns() < goal.runs;
  const { plan, run = failed } = await shrinkFailure(failed, { mayGoOn, onProgress, pool: { runOnGuests } });
  const figures = `${sizeOf(failed.plan)} to ${sizeOf(plan)} parts in the time of ${spentRuns().toFixed(1)} runs`;
  const cause = showingCauseOf(run, run)?.causes?.[0]?.cause;
  const reached = runsAtGoal === undefined ? "" : ` (${goal.parts} parts after ${runsAtGoal.toFixed(1)})`;
  console.error(`${target}: ${figures}${reached}: ${cause}`);
  return sizeOf(plan) <= goal.parts && (runsAtGoal ?? spentRuns()) <= goal.runs;
}

setV8Flags();
const results: boolean[] = [];
for (const target of targets) {
  const { failed, runS } = await search(target);
  if (failed !== undefined) results.push(await shrink(target, failed, runS));
}
if (results.length === 0) throw new Error("no run has failed; give other targets or another --seed");
printFigure({
  what: `of ${results.length} failures, those that shrink to ${goal.parts} parts in the CPU time of ${goal.runs} runs`,
  unit: "%",
  value: (100 * results.filter(Boolean).length) / results.length,
});
