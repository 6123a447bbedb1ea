/*
 * Finds the scenarios of a drill or a search.
 */
import { UsageError } from "../../../reports/host/exit-code.ts";
import { builtInScenario } from "../../../reports/load/built-in.ts";
import { loadScenarioFiles, type ScenarioFile } from "../../../reports/load/load.ts";
import type { Scenario } from "../../../scenarios/plan/scenario.ts";
import type { Target } from "../../drill/target.ts";

/** The scenarios of a command, and the files that define some of them. */
export interface ChosenScenarios {
  readonly scenarios: readonly Scenario[];
  readonly files: readonly ScenarioFile[];
}

/**
 * @param given.from the paths of scenario files
 * @param defaults the scenarios if neither names nor files are given
 * @throws UsageError if a name is unknown, or the target cannot run a scenario
 */
export async function chooseScenarios(
  { names, from = [] }: { readonly names: readonly string[]; readonly from?: readonly string[] },
  target: Target,
  defaults: readonly Scenario[],
): Promise<ChosenScenarios> {
  const files = await loadScenarioFiles(from, names);
  const named = names.map((name) =>
    name === target.searchScenario?.name ? target.searchScenario : builtInScenario(name),
  );
  const scenarios = names.length + files.length === 0 ? defaults : [...named, ...files.map(({ scenario }) => scenario)];
  for (const scenario of scenarios) {
    const why = whyNotDrilled(scenario, target);
    if (why !== undefined) throw new UsageError(`scenario ${scenario.name} ${why}`);
  }
  return { scenarios, files };
}

export function whyNotDrilled({ worlds, worldsWhy, ownMembersWhy }: Scenario, target: Target): string | undefined {
  if (!worlds.includes("real")) return `runs only in the simulator${worldsWhy === undefined ? "" : `: ${worldsWhy}`}`;
  if (ownMembersWhy === undefined || target.facilities.includes("ownMember")) return undefined;
  return `works with --target faultline only: ${ownMembersWhy}`;
}
