/*
 * Writes the directory of a simulated run, and shrinks and explains a failed one.
 */

import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { type Budget, isEmpty, spending } from "../../reports/campaign/budget.ts";
import type { ExplainedSummary } from "../../reports/explain/explanation.ts";
import { RunDirectory, recordedPlanOf, writeShrunk } from "../../reports/files/run-directory.ts";
import type { Progress } from "../../reports/host/command.ts";
import { faultlineLine, flagsOfMode } from "../../reports/host/command-line.ts";
import { unlessInterrupted, unlessTimeIsUp } from "../../reports/host/interruptible.ts";
import { replaceTextFile } from "../../reports/host/output.ts";
import { simulatorScript } from "../../reports/page/scripts.ts";
import { type AnyPlan, isGuestPlan } from "../../scenarios/plan/any-plan.ts";
import { type PlannedTarget, storeIn } from "../../scenarios/plan/plan.ts";
import { budgetsCheck, hangsBusily } from "../../scenarios/run/budget/excess.ts";
import { withOverrun } from "../../scenarios/targets/store/limits.ts";
import type { RunResult } from "../../scenarios/verdict/run-result.ts";
import { shrunkEvidenceOf, toldCausesOf } from "../../scenarios/verdict/signature/signatures.ts";
import { defaultMode, type RunMode } from "../scopes/scope.ts";
import { ownScopeOf } from "../scopes/scopes.ts";
import { type FailureShrinking, showingCauseOf, shrinkFailure } from "../search/shrink-failure.ts";
import { scopeOf } from "../targets/scope-of-plan.ts";
import type { GuestTarget } from "../world/target.ts";

/** The time for shrinking one cause. `faultline shrink` can continue from there. */
export const shrinkSDefault = 15;
/** A run on a Go server takes about a second, and far longer on a busy machine, so its shrinking counts runs. */
const guestShrinkRunsDefault = 400;
/** A run of a large plan costs thirty times as much as one of a small plan, so it gets fewer. */
const guestShrinkEffort = 90_000;

/** The runs of a user's core are cheap, and most cuts lose a rare failure, so it gets more attempts. */
const coreShrinkRuns = 1_500;
export const shrinkRunsNote = `(default for a store or etcd, unless --shrink-s is given: ${guestShrinkRunsDefault}; for a core: ${coreShrinkRuns})`;

/** @param guest undefined for Faultline's own core, which gets `ownS` */
export function defaultShrinking(guest: GuestTarget | PlannedTarget | undefined, ownS = shrinkSDefault): Budget {
  if (guest === undefined) return { ms: ownS * 1_000, runs: Infinity };
  const runs = guest.kind === "store" && guest.store.isCore ? coreShrinkRuns : guestShrinkRunsDefault;
  return { ms: Infinity, runs, effort: guestShrinkEffort };
}

/** The command that runs the plan at this path in the same mode. */
export const replayLine = (path: string, mode: RunMode, target?: string): string =>
  faultlineLine(["replay", path, ...(target === undefined ? [] : ["--target", target]), ...flagsOfMode(mode)]);

/** The command that shrinks the plan at this path. */
export const shrinkLine = (path: string, mode: RunMode): string =>
  faultlineLine(["shrink", path, ...flagsOfMode({ ...mode, verify: false })]);

/** How a failed run is shrunk before it is explained. */
export interface Shrinking extends Pick<FailureShrinking, "pool" | "signal"> {
  readonly mode: RunMode;
  /** Empty: the plan is explained as it is. */
  readonly budget: Budget;
  readonly progress: Progress;
  /** The runs that have explained a plan so far. Most plans of a folder have one fault, so shrinking returns the same one. */
  readonly explanations?: WeakMap<AnyPlan, RunResult<AnyPlan>>;
  /** The command that the report names. Undefined: the replay of the shrunk plan. */
  readonly repeat?: string | undefined;
}

/** Replaces the directory by that of this run. @param shrunk the result of {@link shrunkRunOf} */
export function writeRun(path: string, run: RunResult<AnyPlan>, shrunk?: RunResult<AnyPlan>): ExplainedSummary {
  const directory = RunDirectory.create(path, recordedPlanOf(run));
  const { printed, trace, logLines } = shrunk ?? run;
  directory.writeLogs(trace ?? logLines ?? []);
  if (printed !== undefined)
    replaceTextFile(
      directory.memberLog("client"),
      printed.map((line) => `${line}\n`),
    );
  const scope = scopeOf(run.plan);
  const { plan } = shrunk ?? run;
  if (!scope.isSmall) directory.writeHistory(run.history);
  if (shrunk !== undefined) writeShrunk(path, shrunk);
  const steps = scope.isSmall ? { plan, trace: ownScopeOf(plan).trace(plan, defaultMode) } : undefined;
  return directory.writeVerdict(run, { shrunk, steps, simulator: simulatorScript() });
}

/** Shrinks a violated run if there is a budget for it, and writes its directory. */
export async function explainRun(path: string, run: RunResult<AnyPlan>, how: Shrinking): Promise<ExplainedSummary> {
  // The history of a cluster is enough for the picture of a run without a violation.
  if (run.verdict !== "violated" && !scopeOf(run.plan).isSmall) return writeRun(path, run);
  // Each further run would use up a budget again. Only a limit for shrinking that the user has given pays for that.
  const isDefault = isEmpty(how.budget) || how.budget.effort !== undefined;
  if (
    isDefault &&
    (hangsBusily(run) || run.checks.find(({ verdict }) => verdict === "violated")?.name === budgetsCheck)
  )
    return writeRun(path, run);
  if (run.verdict === "violated" && !isEmpty(how.budget) && how.signal?.aborted !== true) {
    const { shrunk } = await shrunkRunOf(run, { file: join(path, "shrunk.json"), continuesAt: path }, how);
    return writeRun(path, await withMessages(run, how), shrunk);
  }
  const again = await explanationRunOf(run.plan, how);
  const { story, lastStep, trace, goroutines, history, overrun } = repeated(run, again, how);
  const told = { ...(story && { story }), ...(lastStep && { lastStep }), ...(goroutines && { goroutines }) };
  // Only the recorded run knows which node has answered a store's client.
  const answers = history.some((event) => "answeredBy" in event) && { history };
  return writeRun(path, { ...withOverrun(run, overrun), ...told, ...answers, ...(trace && { trace }) });
}

/** Only the first cause of a run is shrunk. So the whole run of a store file is recorded if it has further ones. */
async function withMessages(run: RunResult<AnyPlan>, how: Shrinking): Promise<RunResult<AnyPlan>> {
  const further = toldCausesOf(run.causes ?? []).slice(1);
  if (storeIn(run.plan) === undefined || further.every(({ known }) => known !== undefined)) return run;
  const again = await explanationRunOf(run.plan, how);
  const trace = again?.digest === run.digest ? again?.trace?.filter(({ isOfUser }) => isOfUser) : undefined;
  return trace?.length ? { ...run, trace } : run;
}

/**
 * Returns the run of the smallest plan found that fails for the same cause, and the number of runs that this took.
 *
 * @param place.file where the caller will store that plan
 * @param place.continuesAt the path from which `faultline shrink` continues
 * @param from the run of a plan that an earlier shrinking has left
 */
export async function shrunkRunOf(
  failed: RunResult<AnyPlan>,
  { file, continuesAt }: { readonly file: string; readonly continuesAt: string },
  how: Shrinking,
  from?: RunResult<AnyPlan>,
): Promise<{ readonly shrunk: RunResult<AnyPlan>; readonly tries: number }> {
  const { mode, budget, progress, signal, pool, repeat = replayLine(file, mode) } = how;
  const scope = scopeOf(failed.plan);
  const partsBefore = scope.sizeOf(failed.plan);
  const {
    plan,
    tries,
    isCut,
    run = from,
  } = await shrinkFailure(from ?? failed, {
    mode,
    pool,
    signal,
    mayGoOn: spending(budget, signal),
    onProgress: (smaller) =>
      progress.show(
        `shrinking ${failed.scenario} seed ${failed.seed}: ${scope.sizeOf(smaller)} of ${partsBefore} parts left`,
      ),
  });
  const evidence = shrunkEvidenceOf({ found: showingCauseOf(failed, failed), shrunk: run });
  const shrinking = {
    parts: scope.sizeOf(plan),
    partsBefore,
    ...evidence,
    ...(isCut && { continuation: shrinkLine(continuesAt, mode) }),
  };
  const explained = repeated(run ?? failed, await explanationRunOf(plan, how), how);
  progress.clear();
  return {
    shrunk: { ...(showingCauseOf(run ?? failed, explained) ?? explained), shrinking, repeat },
    tries,
  };
}

/** Returns the second run of a plan, unless it has taken another course and lacks the failure of the first. */
function repeated(
  first: RunResult<AnyPlan>,
  second: RunResult<AnyPlan> | undefined,
  { progress }: Shrinking,
): RunResult<AnyPlan> {
  if (second === undefined) return first;
  if (!isGuestPlan(first.plan) || first.digest === second.digest || !isDeepStrictEqual(first.plan, second.plan))
    return second;
  const digests = `its digest was ${first.digest}, and then ${second.digest}`;
  progress.print([`faultline: seed ${first.seed} does not repeat: ${digests}; --verify shows the first difference`]);
  return showingCauseOf(first, second) === undefined ? first : second;
}

/** Runs the plan again for what only the simulator can tell. That takes seconds on a Go server, so an abort gives undefined there. */
async function explanationRunOf(
  plan: AnyPlan,
  { mode, signal, pool, explanations }: Shrinking,
): Promise<RunResult<AnyPlan> | undefined> {
  const explain = () => scopeOf(plan).explain(plan, mode);
  if (!isGuestPlan(plan)) return unlessTimeIsUp(explain, signal);
  if (signal?.aborted || explanations?.has(plan)) return explanations?.get(plan);
  const run = await (pool === undefined ? unlessInterrupted(explain) : pool.runOnGuests(plan, { isExplained: true }));
  if (run !== undefined) explanations?.set(plan, run);
  return run;
}
