/*
 * A simulated store as commands see it.
 */

import type { Plan, PlannedStore } from "../../../../scenarios/plan/plan.ts";
import { fitPlan } from "../../../../scenarios/server/fit-plan.ts";
import { storeScenario } from "../../../../scenarios/server/store/search/store-scenario.ts";
import { storeFitting } from "../../../../scenarios/server/store/store-fitting.ts";
import { trialOf } from "../../../../scenarios/server/store/trial.ts";
import { hashName, SimRandom } from "../../../random.ts";
import { BuildError } from "../../compile/go/build-error.ts";
import { profileWith } from "../../world/profile.ts";
import type { Build } from "../../world/target.ts";
import type { GuestSubject } from "../subject.ts";
import { StoreRun } from "./store-run.ts";
import { keptScript } from "./store-script.ts";

const profile = profileWith("diskDamage", "operations");
const randomOf = (name: string) => new SimRandom(hashName(name));

/** @throws BuildError */
export function storeSubject(store: PlannedStore, builds: readonly Build[]): Omit<GuestSubject, "planOf"> {
  const { stored, script } = keptScript(store);
  const { facts, name } = stored;
  const scenario = storeScenario(facts, BuildError);
  const withTarget = (plan: Plan): Plan => {
    const members = plan.members.map((member) => member.name);
    return { ...plan, store, builds: builds.map((build) => ({ ...build, members })) };
  };
  const adopt = (plan: Plan): Plan => {
    const fitted = fitPlan(plan, storeFitting(stored.target, facts, randomOf, profile.pace));
    if ("problem" in fitted) throw new BuildError(fitted.problem);
    return withTarget(fitted);
  };
  return {
    name: stored.target,
    profile,
    searched: scenario,
    scenarios: () => [scenario],
    trial() {
      const { plans, judge } = trialOf({ ...facts, file: { name } }, randomOf);
      return { plans: [withTarget(plans[0]), withTarget(plans[1])], judge };
    },
    complete: adopt,
    adopt,
    run: (plan, options, look) => new StoreRun({ stored, script }, plan).run(options, look),
  };
}
