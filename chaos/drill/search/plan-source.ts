/*
 * The plans of a search on real processes.
 */

import type { Shard } from "../../../reports/cli/shard.ts";
import { UsageError } from "../../../reports/exit-code.ts";
import { verifiedPlanOfFile } from "../../../reports/files/scenario-file/load.ts";
import type { GuidedScenario } from "../../../scenarios/generate/recipe.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { PlanSearch } from "../../../scenarios/search/plan-search.ts";
import { fitPlan } from "../../../scenarios/server/fit-plan.ts";
import { seededRandom } from "../../member/random.ts";
import { type DrillOptions, generateDrill, profileOf } from "../record/drill-plans.ts";
import type { Planner } from "../targets/target.ts";
import type { ChosenScenarios } from "./choose-scenarios.ts";

/** More than a search has scenarios. */
const unfitPlansMax = 100;

/**
 * Takes the scenarios in turn, and leaves out the plans that do not fit the target.
 *
 * @param chosen.searched the scenario among whose seeds the search chooses
 */
export function planSourceOf(
  chosen: ChosenScenarios & {
    readonly searched: GuidedScenario;
    readonly planner: Planner | undefined;
    readonly seed: number;
    readonly shard: Shard | undefined;
  },
  options: DrillOptions,
): () => Plan {
  const { scenarios, files, searched, seed, shard: { index, count } = { index: 1, count: 1 } } = chosen;
  const firstSeed = seed + ((((index - 1 - seed) % count) + count) % count);
  const randomOf = (of: number) => seededRandom(String(of));
  const guided = new PlanSearch({
    scenario: searched,
    profile: profileOf(options),
    firstSeed,
    seedStep: count,
    randomOf,
  });
  let run = 0;
  const generate = (): Plan => {
    // Every shard takes all scenarios in turn. Its first seed decides with which one it starts.
    const scenario = scenarios[(run + firstSeed) % scenarios.length] ?? searched;
    const next = firstSeed + run++ * count;
    if (chosen.planner !== undefined) return chosen.planner(next);
    const file = files.find((one) => one.scenario === scenario);
    if (file !== undefined) return verifiedPlanOfFile(file.compiled, next, generateDrill);
    return scenario === searched ? guided.next() : generateDrill(scenario, next);
  };
  return () => {
    for (let attempt = 1; ; attempt++) {
      const fitted = fitPlan(generate(), options.target);
      if (!("problem" in fitted)) return fitted;
      if (attempt === unfitPlansMax) throw new UsageError(fitted.problem);
    }
  };
}
