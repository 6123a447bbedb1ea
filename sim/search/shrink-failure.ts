/*
 * Shrinks the plan of a failed run of any scope, as long as it fails for the same cause.
 */

import { effortOf } from "../../reports/campaign/budget.ts";
import { interruptibleSeries } from "../../reports/host/interruptible.ts";
import { findsHangs } from "../../scenarios/check/verdict.ts";
import { type AnyPlan, isGuestPlan } from "../../scenarios/plan/any-plan.ts";
import { SmallestPlan } from "../../scenarios/search/shrink/smallest-plan.ts";
import type { RunResult } from "../../scenarios/verdict/run-result.ts";
import { causeOf, sameBugIn } from "../../scenarios/verdict/signature/signatures.ts";
import { defaultMode, type RunMode } from "../scopes/scope.ts";
import { scopeOf } from "../targets/scope-of-plan.ts";
import type { Pool } from "./pool.ts";

/** The mode in which the failure occurred, and the limit of its shrinking. */
export interface FailureShrinking {
  readonly mode?: RunMode;
  /** False ends the shrinking. It receives the number of runs so far, and their effort on Go servers. */
  readonly mayGoOn: (tries: number, effort: number) => boolean;
  /** Receives the smallest plan so far, before each run. */
  readonly onProgress?: (plan: AnyPlan) => void;
  /** After its abort, no run starts. */
  readonly signal?: AbortSignal | undefined;
  /** Its threads run the attempts for Go servers. Absent: this thread does. */
  readonly pool?: Pick<Pool, "runOnGuests"> | undefined;
}

interface Shrunk<Kind> {
  readonly plan: Kind;
  /** Number of runs that the shrinking took. */
  readonly tries: number;
  /** The run of that plan. Undefined if no attempt has failed. */
  readonly run: RunResult<Kind> | undefined;
  /** The limit or an abort has left attempts untried. */
  readonly isCut: boolean;
}

/** Returns the smallest plan found that violates the same check by the same rule. */
export function shrinkFailure<Kind extends AnyPlan>(
  failed: RunResult<Kind>,
  how: FailureShrinking,
): Promise<Shrunk<Kind>>;
export async function shrinkFailure(
  failed: RunResult<AnyPlan>,
  { mode = defaultMode, mayGoOn, onProgress, pool, signal }: FailureShrinking,
): Promise<Shrunk<AnyPlan>> {
  const scope = scopeOf(failed.plan);
  const unlessInterrupted = interruptibleSeries(signal);
  const run = (plan: AnyPlan, untilMs?: number) =>
    pool !== undefined && isGuestPlan(plan)
      ? pool.runOnGuests(plan, { untilMs, programs: "remembered" })
      : unlessInterrupted(() => scope.run(plan, { ...mode, untilMs, isAttempt: true }));
  let tries = 0;
  let effort = 0;
  let isCut = false;
  const first = showingCauseOf(failed, failed) ?? failed;
  let lastFailed: RunResult<AnyPlan> | undefined;
  // A smaller plan may harm another write than the first one did. That write then identifies the bug too.
  const showing = (result: RunResult<AnyPlan>): RunResult<AnyPlan> | undefined =>
    showingCauseOf(failed, result) ??
    (lastFailed && hasWrongData(lastFailed) ? showingCauseOf(lastFailed, result) : undefined);

  /** Also returns the last run that was not ended early, and the plans that have failed since. */
  async function shrinkFrom(plan: AnyPlan, mayEndEarly: boolean) {
    const smallest = new SmallestPlan(plan);
    let whole = { run: lastFailed, since: [] as AnyPlan[] };
    for (const attempt of scope.shrink(smallest, () => lastFailed ?? first)) {
      onProgress?.(smallest.plan);
      const untilMs = mayEndEarly ? attempt.untilMs : undefined;
      const result = mayGoOn(tries, effort) ? await run(attempt.plan, untilMs) : undefined;
      isCut = result === undefined;
      if (result === undefined) break;
      tries += 1;
      if (isGuestPlan(attempt.plan)) effort += effortOf(result);
      const shown = showing(result);
      attempt.fails = shown !== undefined;
      if (!attempt.fails) continue;
      lastFailed = shown;
      whole = untilMs === undefined ? { run: shown, since: [] } : { ...whole, since: [...whole.since, attempt.plan] };
    }
    return { shrunk: { plan: smallest.plan, tries, run: lastFailed, isCut }, whole };
  }

  const { shrunk, whole } = await shrinkFrom(failed.plan, true);
  if (whole.since.length === 0 || signal?.aborted) return shrunk;
  // The rest of a run can reveal another cause behind the violation. Whole runs then shrink an earlier plan again.
  let confirmed = whole.run;
  for (const plan of whole.since.toReversed().filter(isFirstLastOrPowerOfTwo)) {
    const result = await run(plan);
    if (result === undefined) return shrunk;
    const shown = showing(result);
    if (shown === undefined) continue;
    if (plan === whole.since.at(-1)) return { plan, tries, run: shown, isCut };
    confirmed = shown;
    break;
  }
  lastFailed = confirmed;
  return (await shrinkFrom((confirmed ?? failed).plan, false)).shrunk;
}

const hasWrongData = ({ checks: [first] }: RunResult<AnyPlan>): boolean =>
  first !== undefined && !findsHangs(first) && first.violations.some(({ calls }) => calls.length > 0);

const isFirstLastOrPowerOfTwo = (_: unknown, position: number, all: readonly unknown[]): boolean =>
  position === all.length - 1 || (position & (position - 1)) === 0;

/** Returns the other run with the cause of the failed one first, or undefined if it lacks that cause. */
export function showingCauseOf(failed: RunResult<AnyPlan>, other: RunResult<AnyPlan>): RunResult<AnyPlan> | undefined {
  const { focus } = scopeOf(failed.plan);
  if (focus === undefined) return causeOf(other) === causeOf(failed) ? other : undefined;
  const wanted = (failed.causes ?? focus(failed, () => 0)?.causes)?.[0]?.cause;
  const showing = (shown: string | undefined) =>
    focus(other, (cause) => (cause === shown ? 0 : Number.POSITIVE_INFINITY));
  if (wanted === undefined || !other.checks.some(({ verdict }) => verdict === "violated")) return undefined;
  return showing(wanted) ?? showing(sameBugIn(other, failed, wanted));
}
