/*
 * The further schedules of a replay on another system.
 */
import { expect, test } from "vitest";
import type { AnyPlan } from "../../../scenarios/plan/any-plan.ts";
import type { RunResult } from "../../../scenarios/run.ts";
import { runFurtherSchedules } from "../../../sim/campaign/other-system.ts";

const plan = { seed: 5, builds: [] } as unknown as AnyPlan;

test.for([
  [5, "violated", 5, 1],
  [7, "violated", 7, 3],
  [14, "holds", 5, 9],
] as const)(
  "if only seed %i fails, the replay ends as %s with seed %i after %i runs",
  async ([failing, ...expected]) => {
    let runs = 0;
    const run = async (each: AnyPlan) => {
      runs += 1;
      return { plan: each, verdict: each.seed === failing ? "violated" : "holds" } as RunResult<AnyPlan>;
    };
    const result = await runFurtherSchedules(plan, run, () => undefined);
    expect([result.verdict, result.plan.seed, runs]).toEqual(expected);
  },
);
