/*
 * What a scenario must offer so that `PlanSearch` can choose among its seeds.
 */
import type { Random } from "../../core/index.ts";
import type { WorldProfile } from "../plan/profile.ts";
import type { Scenario } from "../plan/scenario.ts";

/** What a seed combines. It is far cheaper than the plan. */
export interface Outline {
  /** True: its topic aims at a situation that further calls and faults often prevent. */
  readonly isTuned?: boolean;
  /** The topic of the load, that of the faults, and then the features. The plan has those that fit in `features`. */
  readonly names: readonly string[];
  /** The topic for which the run counts, and its runs in each round of a search. */
  readonly turn: { readonly name: string; readonly share: number };
}

export interface GuidedScenario extends Scenario {
  /** @param variant the stream that the scenario's `variant` gets */
  readonly outlineOf: (variant: Random, profile: WorldProfile) => Outline;
}
