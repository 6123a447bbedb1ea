/*
 * Finds the built-in scenario that a command line names.
 */
import { scenarioNamed, scenarios } from "../../../scenarios/catalog/index.ts";
import type { Scenario } from "../../../scenarios/plan/scenario.ts";
import { didYouMean } from "../../../scenarios/similar-names.ts";
import { UsageError } from "../../exit-code.ts";

/** @throws UsageError with similar names */
export function builtInScenario(name: string): Scenario {
  const scenario = scenarioNamed(name);
  if (scenario !== undefined) return scenario;
  const known = scenarios.map((one) => one.name);
  const remedy = /\.[cm]?[jt]s$/.test(name)
    ? `for a file, write --from ${name}`
    : didYouMean(name, known, "faultline list scenarios shows all");
  throw new UsageError(`no scenario is named "${name}"; ${remedy}`);
}
