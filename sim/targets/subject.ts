/*
 * What commands need of a Go server: its scenarios, its plans, and a world in which a plan has run.
 */

import type { Variables } from "../../scenarios/history/tested.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import type { WorldProfile } from "../../scenarios/plan/profile.ts";
import type { Scenario } from "../../scenarios/plan/scenario.ts";
import type { NamedFaults } from "../../scenarios/search/fit-plan.ts";
import type { GuidedScenario } from "../../scenarios/search/generate/recipe.ts";
import type { Trial } from "../../scenarios/targets/store/trial/trial.ts";
import type { GuestWorld, WorldOptions } from "../world/world.ts";

export interface GuestSubject {
  /** As the user gives it with `--target`. */
  readonly name: string;
  /** What a result calls it, if the user has not given that name: the command of `faultline crash`. */
  readonly title?: string | undefined;
  /** The environment variables that belong to that name. Absent: none. */
  readonly selection?: Variables | undefined;
  /** The flags with which `faultline sim` runs the same kind of guest again. Absent: none. */
  readonly flags?: readonly string[];
  /** Its parts with their hashes. The shards of one campaign must have the same. */
  readonly hashes: readonly string[];
  readonly profile: WorldProfile;
  /** The scenario among whose seeds a search chooses. */
  readonly searched: GuidedScenario;
  /** The runs without faults that precede all others. Absent: none. @param isLight they get few calls */
  readonly trial?: (isLight?: boolean) => Trial;
  /** Those that run if the user names none. */
  scenarios(): readonly Scenario[];
  /** The plan that a seed generates. @param named for a built-in scenario that a user has named @throws BuildError */
  planOf(scenario: Scenario, seed: number, named?: NamedFaults): Plan;
  /** Adds the server and its machines to a plan that was generated for `profile`. @throws BuildError */
  complete(generated: Plan, named?: NamedFaults): Plan;
  /** Returns the plan of another target for this one. @throws BuildError */
  adopt(plan: Plan): Plan;
  /** Runs the plan, and calls `look` before the nodes are ended. */
  run<Result>(plan: Plan, options: WorldOptions, look: (world: GuestWorld) => Result): Result | Promise<Result>;
}
