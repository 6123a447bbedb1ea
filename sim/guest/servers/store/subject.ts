/*
 * A simulated store as commands see it.
 */

import { newestMachine } from "../../../../scenarios/plan/machine-version.ts";
import type { Plan, PlannedStore } from "../../../../scenarios/plan/plan.ts";
import type { WorldProfile } from "../../../../scenarios/plan/profile.ts";
import { fitPlan } from "../../../../scenarios/server/fit-plan.ts";
import { withBaseline } from "../../../../scenarios/store/baseline.ts";
import type { StoreFacts } from "../../../../scenarios/store/facts.ts";
import { contendedOf } from "../../../../scenarios/store/search/aimed-load.ts";
import { storeScenario } from "../../../../scenarios/store/search/store-scenario.ts";
import { storeFitting } from "../../../../scenarios/store/store-fitting.ts";
import { trialOf } from "../../../../scenarios/store/trial.ts";
import { hashName, SimRandom } from "../../../random.ts";
import { BuildError } from "../../compile/go/build-error.ts";
import { profileWith } from "../../world/profile.ts";
import type { Build } from "../../world/target.ts";
import type { GuestSubject } from "../subject.ts";
import { StoreRun } from "./store-run.ts";
import { keptScript } from "./store-script.ts";

const usualProfile = profileWith("diskDamage", "operations");
const randomOf = (name: string) => new SimRandom(hashName(name));

/**
 * The start of a native cluster costs as much as several faults, so its runs are longer. On a costly one, a short run would save
 * little. Overlapping calls lie mostly at the start of a run, so a longer run would have no more of them.
 */
function profileOf({ native }: PlannedStore, facts: StoreFacts): WorldProfile {
  if (native === undefined || contendedOf(facts).length > 0) return usualProfile;
  return { ...usualProfile, pace: { ...usualProfile.pace, stretches: native.isCostly ? [3] : [1, 3] } };
}

/** @throws BuildError */
export function storeSubject(store: PlannedStore, builds: readonly Build[]): Omit<GuestSubject, "planOf"> {
  const { stored, script } = keptScript(store);
  const [facts, { name }] = [withBaseline(stored.facts, store.baseline), stored];
  const profile = profileOf(store, facts);
  const scenario = storeScenario(facts, BuildError);
  const withTarget = (plan: Plan): Plan => {
    const members = plan.members.map((member) => member.name);
    return { machine: newestMachine, ...plan, store, builds: builds.map((build) => ({ ...build, members })) };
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
      const { plans, ...trial } = trialOf({ ...facts, file: { name } }, randomOf, store.native?.isCostly);
      return { ...trial, plans: [withTarget(plans[0]), withTarget(plans[1])] };
    },
    complete: adopt,
    adopt,
    run: (plan, options, look) => new StoreRun({ stored, script }, plan).run(options, look),
  };
}
