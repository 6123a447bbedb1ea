/*
 * Shrinks the plan of a failed run of any scope, as long as it fails for the same cause.
 */

import { groupOf } from "../../reports/explain/causes.ts";
import { unlessInterrupted } from "../../reports/interruptible.ts";
import type { AnyPlan } from "../../scenarios/plan/any-plan.ts";
import type { RunResult } from "../../scenarios/run.ts";
import type { RunMode } from "../scope.ts";
import { scopeOf } from "../scopes.ts";

/** The mode in which the failure occurred, and the limit of its shrinking. */
export interface FailureShrinking {
  readonly mode?: RunMode;
  /** False ends the shrinking. */
  readonly mayGoOn: () => boolean;
  readonly onSmaller?: (plan: AnyPlan) => void;
}

interface Shrunk<Kind> {
  readonly plan: Kind;
  /** Number of runs that the shrinking took. */
  readonly tries: number;
}

/** Returns the smallest plan found that violates the same check by the same rule. */
export function shrinkFailure<Kind extends AnyPlan>(
  failed: RunResult<Kind>,
  how: FailureShrinking,
): Promise<Shrunk<Kind>>;
export async function shrinkFailure(
  failed: RunResult<AnyPlan>,
  { mode, ...options }: FailureShrinking,
): Promise<Shrunk<AnyPlan>> {
  const scope = scopeOf(failed.plan);
  let tries = 0;
  const fails = async (candidate: AnyPlan): Promise<boolean> => {
    tries += 1;
    const result = await unlessInterrupted(() => scope.run(candidate, mode));
    if (result === undefined) return false;
    // A correct cluster also fails a few writes right after healing, so half of the failed writes must stay.
    return groupOf(result) === groupOf(failed) && 2 * stalledWritesOf(result) >= stalledWritesOf(failed);
  };
  const plan = await scope.shrink(failed.plan, { ...options, fails });
  return { plan, tries };
}

/** Counts the writes attempted after healing if `progress` is the first violated check; otherwise 0. */
function stalledWritesOf({ checks }: RunResult<AnyPlan>): number {
  const first = checks.find(({ verdict }) => verdict === "violated");
  return first?.name === "progress" ? first.judged : 0;
}
