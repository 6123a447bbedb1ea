/*
 * What a user asks for with the name of a built-in scenario. As a rule that is each of its faults, so a target that lacks
 * one refuses the scenario. The search and its scenarios adapt to the target instead.
 */
import type { Scenario } from "../plan/scenario.ts";
import type { NamedFaults } from "../search/fit-plan.ts";
import { scenarios } from "./index.ts";

/** For the plans of this scenario, unless a user has written or extended it. */
export function namedFaultsOf(scenario: Scenario): NamedFaults {
  if (!scenarios.includes(scenario) || scenario.name === "mixed-everything") return "none";
  return scenario.killsSuffice ? "allButPowerLosses" : "all";
}
