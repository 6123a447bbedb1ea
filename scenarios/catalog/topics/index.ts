/*
 * The scenarios of `faultline drill --search-s`: the one that combines everything, and each main topic alone.
 */
import type { Scenario } from "../../plan/scenario.ts";
import { combined } from "./combined.ts";
import { searchScenario } from "./search-scenario.ts";
import { mainTopics } from "./topics.ts";

export const searchScenarios: readonly Scenario[] = [
  combined,
  ...mainTopics.filter(({ isOnlyCombined }) => isOnlyCombined !== true).map(searchScenario),
];
