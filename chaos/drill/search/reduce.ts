/*
 * Spends the time of one finding on real processes: it shrinks the plan, and measures how often the result repeats.
 */
import { shrinkSlowPlan } from "../../../scenarios/findings/shrink-plan.ts";
import { SmallestPlan } from "../../../scenarios/findings/smallest-plan.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";

const repeatsMax = 5;
/** Starting, settling and checking of one run. */
const overheadMs = 2_000;

/** @param fails runs the plan once: true if it fails with the same cause, undefined if it was interrupted */
export async function reduce(given: Plan, fails: (plan: Plan) => Promise<boolean | undefined>, leftMs: () => number) {
  const smallest = new SmallestPlan(given);
  for (const attempt of shrinkSlowPlan(smallest)) {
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
export const sizeText = ({ phases, faults, clients, watches }: Plan): string =>
  `${phases.safetyMs} ms, ${faults.length} faults, ${clients.flatMap(({ calls }) => calls).length} calls, ${watches.length} watchers`;
