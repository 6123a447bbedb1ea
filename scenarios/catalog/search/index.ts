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

/** The scenario that searches another store. Its load and faults follow from the file of that store. */
export const storeFaults = {
  name: "store-faults",
  why: "A store keeps its promises under each fault that it claims to survive.",
  worlds: ["sim", "real"],
} as const satisfies Partial<Scenario>;
