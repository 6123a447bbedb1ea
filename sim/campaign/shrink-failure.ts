/*
 * Shrinks the plan of a failed run of any scope, as long as it fails for the same cause.
 */

import { unlessInterrupted } from "../../reports/interruptible.ts";
import { causeOf } from "../../scenarios/findings/causes.ts";
import { SmallestPlan } from "../../scenarios/findings/smallest-plan.ts";
import type { AnyPlan } from "../../scenarios/plan/any-plan.ts";
import type { RunResult } from "../../scenarios/run.ts";
import { isGuestPlan } from "../guest/world/target.ts";
import type { RunMode } from "../scope.ts";
import { scopeOf } from "../scope-of-plan.ts";
import type { Pool } from "./pool.ts";

/** The mode in which the failure occurred, and the limit of its shrinking. */
export interface FailureShrinking {
  readonly mode?: RunMode;
  /** False ends the shrinking. It receives the number of runs so far. */
  readonly mayGoOn: (tries: number) => boolean;
  /** Receives the smallest plan so far, before each run. */
  readonly onProgress?: (plan: AnyPlan) => void;
  /** Its threads run the attempts for etcd members. Absent: this thread does. */
  readonly pool?: Pick<Pool, "runOnGuests"> | undefined;
}

interface Shrunk<Kind> {
  readonly plan: Kind;
  /** Number of runs that the shrinking took. */
  readonly tries: number;
  /** The run of that plan. Undefined if no attempt has failed. */
  readonly run: RunResult<Kind> | undefined;
}

/** Returns the smallest plan found that violates the same check by the same rule. */
export function shrinkFailure<Kind extends AnyPlan>(
  failed: RunResult<Kind>,
  how: FailureShrinking,
): Promise<Shrunk<Kind>>;
export async function shrinkFailure(
  failed: RunResult<AnyPlan>,
  { mode, mayGoOn, onProgress, pool }: FailureShrinking,
): Promise<Shrunk<AnyPlan>> {
  const scope = scopeOf(failed.plan);
  const run = (plan: AnyPlan) =>
    pool !== undefined && isGuestPlan(plan) ? pool.runOnGuests(plan) : unlessInterrupted(() => scope.run(plan, mode));
  let tries = 0;
  let lastFailed: RunResult<AnyPlan> | undefined;
  const smallest = new SmallestPlan(failed.plan);
  for (const attempt of scope.shrink(smallest, () => (lastFailed ?? failed).history)) {
    onProgress?.(smallest.plan);
    const result = mayGoOn(tries) ? await run(attempt.plan) : undefined;
    if (result === undefined) break;
    tries += 1;
    // A correct cluster also fails a few writes right after healing, so half of the failed writes must stay.
    attempt.fails =
      showingCauseOf(failed, result) !== undefined && 2 * stalledWritesOf(result) >= stalledWritesOf(failed);
    if (attempt.fails) lastFailed = result;
  }
  return { plan: smallest.plan, tries, run: lastFailed };
}

/** Returns the other run with the cause of the failed one first, or undefined if it lacks that cause. */
export function showingCauseOf(failed: RunResult<AnyPlan>, other: RunResult<AnyPlan>): RunResult<AnyPlan> | undefined {
  const { focus } = scopeOf(failed.plan);
  if (focus === undefined) return causeOf(other) === causeOf(failed) ? other : undefined;
  const wanted = (failed.causes ?? focus(failed, () => 0)?.causes)?.[0]?.cause;
  return focus(other, (cause) => (cause === wanted ? 0 : Number.POSITIVE_INFINITY));
}

/** Counts the writes attempted after healing if `progress` is the first violated check; otherwise 0. */
function stalledWritesOf({ checks }: RunResult<AnyPlan>): number {
  const first = checks.find(({ verdict }) => verdict === "violated");
  return first?.name === "progress" ? first.judged : 0;
}
