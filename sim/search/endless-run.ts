/*
 * Stops a simulation that never returns. Each world bounds its own loops, but it cannot count the turns of a loop inside
 * a member. Such a run has no complete plan, so it can be repeated but not shrunk.
 */
import { resultOf } from "../../scenarios/check/verdict.ts";
import type { RunResult } from "../../scenarios/verdict/run-result.ts";
import type { ScenarioRecipe } from "./guided/guided-search.ts";

/** The CPU time of one step. A user's scenario may have steps of any size, so it has no limit. */
export const stepLimitMsOf = (tasks: readonly { readonly file?: unknown }[]): number | undefined =>
  tasks.some(({ file }) => file !== undefined) ? undefined : 5_000;

export function endlessRunOf({ scope, scenario, seed, variations }: ScenarioRecipe): RunResult<undefined> {
  const run = variations.length === 0 ? "the run" : `a variation of the run (${JSON.stringify(variations)})`;
  const text = `${run} never gets past one of its steps, so a member is probably in an endless loop`;
  return {
    ...(scope === "cluster" ? {} : { scope }),
    scenario,
    seed,
    world: "sim",
    target: "faultline",
    plan: undefined,
    history: [],
    checks: [resultOf("run-complete", [{ rule: "endless-loop", text, calls: [], watches: [] }], 1, "")],
    verdict: "violated",
    wallMs: 0,
    operations: 0,
  };
}
