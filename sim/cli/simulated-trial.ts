/*
 * The trial of a simulated store. It runs twice, so that a server whose runs do not repeat says so before the search.
 * The cache keeps only the digest, so the run of an earlier command can stand for the second one.
 * If nodes in the simulator's process turn out to need a real one, the trial begins again with native guests.
 */

import { assert } from "../../core/index.ts";
import { reportLineOf, runTrial, type TriedRun, type WarnedTrial } from "../../reports/campaign/trial.ts";
import { UsageError } from "../../reports/host/exit-code.ts";
import { amountText, durationText } from "../../reports/host/html.ts";
import { runCompleteCheck } from "../../scenarios/check/verdict.ts";
import { type GuestPlan, isGuestPlan } from "../../scenarios/plan/any-plan.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import { hasExceededBudget } from "../../scenarios/run/budget/excess.ts";
import { hasCrashed } from "../../scenarios/targets/store/trial/trial.ts";
import type { RunResult } from "../../scenarios/verdict/run-result.ts";
import type { Pool } from "../search/pool.ts";
import { Remembered } from "../targets/store/cached-work.ts";
import { keptScript } from "../targets/store/store-script.ts";
import { subjectOf } from "../targets/subject-of.ts";
import { repeatableCheck } from "../world/repetition.ts";
import { afterTrial, type GuestTarget } from "../world/target.ts";
import type { SimulatedWorld } from "./simulated-world.ts";

/** What a trial needs of its campaign. */
export interface TrialMeans {
  readonly pool: Pool;
  readonly world: SimulatedWorld;
  /** The runs get few calls. */
  readonly isLight?: boolean;
  /** Provides the same target as native guests. Undefined: the user has chosen the kind of guest. @throws UsageError */
  readonly fallBack: ((target: string, need: string) => Promise<GuestTarget>) | undefined;
}

/** The target with what its trial has learned. */
export interface TriedTarget {
  readonly guest: GuestTarget;
  readonly warned?: WarnedTrial | undefined;
}

interface Comparison {
  /** How the two runs differ. Undefined: they are equal. */
  readonly difference: string | undefined;
}

const sampledSeeds = [1, 2, 3, 4];
const tell = (line: string): void => void process.stderr.write(`${line}\n`);

/** @throws UsageError if the store file is to blame */
export async function tryTarget(given: GuestTarget, means: TrialMeans): Promise<TriedTarget> {
  if (given.kind !== "store") return { guest: given };
  const { target } = keptScript(given.store).stored;
  const { guest, warned, run } = await tryWithLimits(given, means);
  if (run === undefined) return { guest };
  const need = needOf(run);
  if (need !== undefined && means.fallBack !== undefined) {
    const tried = await tryTarget({ ...given, ...(await means.fallBack(target, need)) }, means);
    if (run.unmetNeed?.isUnproven && tried.warned?.run.operations === 0) await refuseNative(target, tried.warned);
    return tried;
  }
  tell(costLine(guest, run, means));
  const difference = (await compareWithSecond(run, means.pool))?.difference;
  if (difference === undefined) return { guest, warned };
  tell(`faultline: the runs of ${subjectOf(guest).name} do not repeat, so a replay may miss a failure: ${difference}`);
  return { guest: afterTrial(guest, { doesNotRepeat: true }), warned };
}

/**
 * Returns why native guests may succeed where this run has failed. They would miss a package that is not installed too.
 * Loaders of addons replace the error by their own, so nodes that never serve need no proof: their native start gives it.
 * After nodes have served, a native run could pass by chance, and hide an ordinary bug.
 */
function needOf({ unmetNeed, operations }: RunResult): string | undefined {
  if (unmetNeed === undefined || unmetNeed.kind === "package") return undefined;
  const need = `${unmetNeed.node} ${unmetNeed.phrase}`;
  if (!unmetNeed.isUnproven) return need;
  return operations === 0 ? `the nodes do not start, and ${need}` : undefined;
}

/** @throws UsageError */
async function refuseNative(target: string, crashed: WarnedTrial): Promise<never> {
  const problem = `${target} does not start as a native guest either, so it has an ordinary bug; repair that first`;
  const details = crashed.run.checks.flatMap(({ verdict, detail }) => (verdict === "violated" ? `  ${detail}` : []));
  throw new UsageError([problem, ...details, await reportLineOf(crashed)].join("\n"));
}

/** @returns also the last run, unless Ctrl-C has ended it */
async function tryWithLimits(
  given: GuestTarget,
  means: TrialMeans,
): Promise<TriedTarget & { readonly run?: RunResult<GuestPlan> | undefined }> {
  const subject = subjectOf(given);
  const trial = subject.trial?.(means.isLight);
  if (trial === undefined) return { guest: given };
  let last: RunResult<GuestPlan> | undefined;
  const fallsBack = (run: RunResult): boolean => means.fallBack !== undefined && needOf(run) !== undefined;
  const run = async (plan: Plan): Promise<TriedRun | undefined> => {
    assert(isGuestPlan(plan), "the plan of a simulated trial has guests");
    const result = await means.pool.runOnGuests(plan, { isExplained: true });
    last = result && { ...result, plan };
    if (last === undefined || fallsBack(last) || trial.measuredIn(last) !== undefined) return undefined;
    const hasExceeded = hasExceededBudget(last);
    const incomplete = last.checks.find(({ name }) => name === runCompleteCheck && !hasExceeded);
    const found = incomplete === undefined || hasCrashed(last) ? trial.judge(last) : { problem: incomplete.detail };
    return { ...means.world.finished(last), run: last, found };
  };
  const warned = await runTrial(trial, {
    title: `${subject.name} without faults`,
    run,
    activity: means.pool.slowRuns.activity,
    Undecided: UsageError,
  });
  const guest = afterTrial(given, last?.baseline);
  const measured = last && !fallsBack(last) ? trial.measuredIn(last) : undefined;
  if (measured === undefined) return { guest, warned, run: last };
  tell(measured);
  // The plans of the trial depend on the limits too. Each limit is measured only once.
  return tryWithLimits(guest, means);
}

/** Returns undefined after Ctrl-C. Only runs that differ pay for the comparison of all their effects. */
async function compareWithSecond({ plan, digest }: RunResult<GuestPlan>, pool: Pool): Promise<Comparison | undefined> {
  const memory = new Remembered<true>("repeated", digest);
  if (memory.recall() !== undefined) return { difference: undefined };
  tell("trying it once more, to see whether its runs repeat");
  const second = await pool.runOnGuests(plan, { verify: false });
  if (second?.digest === digest) memory.store({ value: true, sources: [] });
  if (second === undefined || second.digest === digest) return second && { difference: undefined };
  const verified = await pool.runOnGuests(plan, { verify: true });
  const check = verified?.checks.find(({ name, verdict }) => name === repeatableCheck && verdict !== "holds");
  const seldom = `two runs had the digests ${digest} and ${second.digest}, but the next two agreed; add --verify`;
  return verified && { difference: check?.detail ?? seldom };
}

function costLine(guest: GuestTarget, { wallMs, operations }: RunResult, { isLight }: TrialMeans): string {
  const ofTrial = `the baseline run took ${durationText(wallMs)} for ${amountText(operations, "call")}`;
  // A property test makes no search.
  if (isLight) return ofTrial;
  const { planOf, searched } = subjectOf(guest);
  const calls = sampledSeeds.flatMap((seed) => planOf(searched, seed).clients.flatMap((client) => client.calls));
  const usual = Number((calls.length / sampledSeeds.length).toPrecision(1));
  return `${ofTrial}; a run of the search has about ${amountText(usual, "call")}, and its faults add time`;
}
