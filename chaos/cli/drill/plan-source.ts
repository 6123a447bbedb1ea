/*
 * The plans of a search on real processes.
 */

import { UsageError } from "../../../reports/host/exit-code.ts";
import type { Shard } from "../../../reports/host/shard.ts";
import { verifiedPlanOfFile } from "../../../reports/load/load.ts";
import { namedFaultsOf } from "../../../scenarios/catalog/named-faults.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import type { Scenario } from "../../../scenarios/plan/scenario.ts";
import type { GuidedScenario } from "../../../scenarios/search/generate/recipe.ts";
import { PlanSearch } from "../../../scenarios/search/plan-search.ts";
import { type DrillOptions, generateDrill, profileOf } from "../../drill/record/drill-plans.ts";
import type { Planner } from "../../drill/target.ts";
import { seededRandom } from "../../member/random.ts";
import type { ChosenScenarios } from "./choose-scenarios.ts";
import { fitDrill } from "./fit-drill.ts";

/** More than a search has scenarios. */
const unfitPlansMax = 100;
/** So many plans of a scenario are tested before a search. Its kinds of faults can depend on the seed. */
const testedSeeds = 3;

/**
 * Takes the scenarios in turn, and leaves out the search's own plans that do not fit the target.
 *
 * @param chosen.searched the scenario among whose seeds the search chooses
 * @throws UsageError if the target lacks a fault that the user has named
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
  const fittedPlanOf = (scenario: Scenario, of: number) => {
    const file = files.find((one) => one.scenario === scenario);
    if (file !== undefined) return fitDrill(verifiedPlanOfFile(file.compiled, of, generateDrill), options, "all");
    const plan = chosen.planner?.(of) ?? (scenario === searched ? guided.next() : generateDrill(scenario, of));
    return fitDrill(plan, options, namedFaultsOf(scenario));
  };
  const named = [...files.map(({ scenario }) => scenario), ...scenarios.filter((it) => namedFaultsOf(it) !== "none")];
  for (const scenario of named) {
    for (let at = 0; at < testedSeeds; at++) {
      const fitted = fittedPlanOf(scenario, firstSeed + at);
      if ("problem" in fitted) throw new UsageError(fitted.problem);
    }
  }
  let run = 0;
  return () => {
    for (let attempt = 1; ; attempt++) {
      // Every shard takes all scenarios in turn. Its first seed decides with which one it starts.
      const scenario = scenarios[(run + firstSeed) % scenarios.length] ?? searched;
      const fitted = fittedPlanOf(scenario, firstSeed + run++ * count);
      if (!("problem" in fitted)) return fitted;
      if (attempt === unfitPlansMax || named.includes(scenario)) throw new UsageError(fitted.problem);
    }
  };
}
