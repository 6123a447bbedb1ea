/*
 * Real processes as the world of a campaign. A plan does not determine its run, so the time of one finding is spent on two
 * things: shrinking its plan, and measuring how often the result fails again.
 */

import { existsSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { counted } from "../../../core/text.ts";
import type { World } from "../../../reports/campaign/world.ts";
import { readRun } from "../../../reports/files/read-run.ts";
import { rewriteReport } from "../../../reports/files/rewrite-report.ts";
import { writeShrunk } from "../../../reports/files/run-directory.ts";
import { simulatorScript } from "../../../reports/page/scripts.ts";
import { type Plan, traitsOfTarget } from "../../../scenarios/plan/plan.ts";
import { roundsOf } from "../../../scenarios/plan/rounds.ts";
import { failureOf } from "../../../scenarios/search/shrink/first-sign.ts";
import { suspectedRounds, withOnly, withRoles } from "../../../scenarios/search/shrink/round-cuts.ts";
import { shrinkSlowPlan, sizeOf as sizeOfLoad } from "../../../scenarios/search/shrink/shrink-plan.ts";
import { SmallestPlan } from "../../../scenarios/search/shrink/smallest-plan.ts";
import { shrinkFolderPlan, sizeOfFolderPlan } from "../../../scenarios/targets/folder/search/plans.ts";
import type { RunResult } from "../../../scenarios/verdict/run-result.ts";
import { focusedOn } from "../../../scenarios/verdict/signature/signatures.ts";
import { type DrillOptions, drillOne, repeatCommandOf } from "../../drill/record/drill-plans.ts";

const sizeOf = (plan: Plan): number =>
  traitsOfTarget(plan.target).hasClients ? sizeOfLoad(plan) : sizeOfFolderPlan(plan);

/** As in the simulator, the page of a shrunk failure shows the last run of its smallest plan. */
export const drilledWorld = (options: DrillOptions): World<Plan> => ({
  repeatsExactly: false,
  shrinkJobs: 1,
  sizeOf,
  async shrink({ run: failed, listed }, budget, progress) {
    const { plan: found, causes } = failed;
    const { directory } = listed;
    const untilMs = performance.now() + budget.ms;
    const leftMs = (): number => (options.signal.aborted ? 0 : untilMs - performance.now());
    const wanted = causes?.[0]?.cause;
    if (wanted === undefined || directory === undefined || leftMs() <= 0) return listed;
    const shown: RunResult[] = [];
    const fails = async (plan: Plan): Promise<boolean | undefined> => {
      progress.show(`shrinking ${wanted}: trying ${sizeOf(plan)} of ${sizeOf(found)} parts`);
      const drilled = await drillOne(plan, options);
      const run = options.signal.aborted ? undefined : focusedOn(drilled.run, (it) => (it === wanted ? 0 : Infinity));
      if (run !== undefined && plan !== found) {
        shown[0] = run;
        moveLogs(join(drilled.directory, "members"), join(directory, "members", "shrunk"));
      }
      await drilled.discard(drilled.run);
      return options.signal.aborted ? undefined : run !== undefined;
    };
    const { plan, repeats } = await reduce(found, fails, leftMs, singleRoundsOf(failed, directory));
    const shrinking = { parts: sizeOf(plan), partsBefore: sizeOf(found) };
    const repeat = repeatCommandOf(join(directory, "shrunk.json"), options);
    for (const run of shown) writeShrunk(directory, { ...run, shrinking, repeat });
    const reduced = { from: sizeText(found), to: sizeText(plan), ...repeats };
    const { explanation } = rewriteReport(directory, simulatorScript(), { reduced }).run;
    const learned = shown.length > 0 && explanation !== undefined && { shrinking, explanation };
    return { summary: { ...listed.summary, ...learned, reduced }, directory };
  },
});

/** Plans with only the rounds that the failure probably needs. */
function singleRoundsOf(run: RunResult, directory: string): Plan[] {
  if (roundsOf(run.plan).length === 1) return [];
  // A campaign keeps the history of a real run only in its directory.
  const failure = failureOf({ ...run, history: readRun(directory).run.history });
  return suspectedRounds(run.plan, failure).flatMap((round) => withOnly(round, withRoles(run.plan, failure)) ?? []);
}

function moveLogs(from: string, to: string): void {
  rmSync(to, { recursive: true, force: true });
  if (existsSync(from)) renameSync(from, to);
}

const repeatsMax = 5;
/** Starting, settling and checking of one run. */
const overheadMs = 2_000;

/** @param fails runs the plan once: true if it fails with the same cause, undefined if it was interrupted */
export async function reduce(
  given: Plan,
  fails: (plan: Plan) => Promise<boolean | undefined>,
  leftMs: () => number,
  likely: readonly Plan[] = [],
) {
  const smallest = new SmallestPlan(given);
  const { hasClients } = traitsOfTarget(given.target);
  for (const attempt of hasClients ? shrinkSlowPlan(smallest, likely) : shrinkFolderPlan(smallest)) {
    if (leftMs() <= (repeatsMax + 1) * (plannedMsOf(smallest.plan) + overheadMs)) break;
    attempt.fails = (await fails(attempt.plan)) === true;
  }
  const repeats = { failed: 0, of: 0 };
  while (repeats.of < repeatsMax && leftMs() > 0) {
    const hasFailed = await fails(smallest.plan);
    if (hasFailed === undefined) break;
    repeats.of += 1;
    if (hasFailed) repeats.failed += 1;
  }
  return { plan: smallest.plan, repeats };
}

const plannedMsOf = ({ phases: { safetyMs, faultsMs = safetyMs } }: Plan): number => Math.min(safetyMs, faultsMs);

/** The size of a plan in words. */
const sizeText = ({ phases, faults, clients, watches, target }: Plan): string =>
  target.kind === "folder"
    ? `${counted(faults.length + target.commands.pointFaults.length, "fault")}, ${counted(target.commands.starts.length, "command")}`
    : `${phases.safetyMs} ms, ${counted(faults.length, "fault")}, ${counted(clients.flatMap(({ calls }) => calls).length, "call")}, ${counted(watches.length, "watcher")}`;
