/*
 * A simulated store as commands see it.
 */

import type { Plan, PlannedStore } from "../../../scenarios/plan/plan.ts";
import type { WorldProfile } from "../../../scenarios/plan/profile.ts";
import { fitPlan, type NamedFaults } from "../../../scenarios/search/fit-plan.ts";
import { checksOfStates, type StoreFacts } from "../../../scenarios/targets/store/facts.ts";
import { withoutStalls } from "../../../scenarios/targets/store/node-script.ts";
import { contendedOf } from "../../../scenarios/targets/store/search/contention.ts";
import { storeScenario } from "../../../scenarios/targets/store/search/store-scenario.ts";
import { storeFitting } from "../../../scenarios/targets/store/store-fitting.ts";
import { withBaseline } from "../../../scenarios/targets/store/trial/baseline.ts";
import { trialOf } from "../../../scenarios/targets/store/trial/trial.ts";
import { BuildError } from "../../go/compile/go/build-error.ts";
import { hashName, SimRandom } from "../../machine/random.ts";
import { coreProfile, inProcessProfile, storeProfile } from "../../world/profile.ts";
import { type Build, optionOfBuild } from "../../world/target.ts";
import type { GuestSubject } from "../subject.ts";
import { runCore } from "./core-run.ts";
import { StoreRun } from "./store-run.ts";
import { keptScript } from "./store-script.ts";

const randomOf = (name: string) => new SimRandom(hashName(name));

/** A cluster whose start is costly gets more rounds. Overlapping calls lie mostly in the first round, so they need short runs. */
function profileOf({ native, inProcess, isCore }: PlannedStore, facts: StoreFacts): WorldProfile {
  if (isCore) return coreProfile;
  const profile = inProcess ? inProcessProfile : storeProfile;
  const rounds = contendedOf(facts).length > 0 ? 2 : native?.isCostly ? 9 : profile.pace.rounds;
  return { ...profile, pace: { ...profile.pace, rounds } };
}

/** `--guest native` would also accept the loss of the checks of states, and the run would get another verdict. */
function flagsOf({ native, need }: PlannedStore, facts: StoreFacts): readonly string[] {
  const hasOtherKind = facts.inProcess || facts.go !== undefined;
  const hasLostChecks = need !== undefined && checksOfStates(facts).length > 0;
  return native && hasOtherKind && !hasLostChecks ? ["--guest", "native"] : [];
}

/** @throws BuildError */
export function storeSubject(store: PlannedStore, builds: readonly Build[]): Omit<GuestSubject, "planOf"> {
  const { stored, script } = keptScript(store);
  const [stated, { name }] = [withBaseline(stored.facts, store.baseline), stored];
  const facts = store.inProcess ? { ...stated, except: { ...stated.except, stall: withoutStalls.reason } } : stated;
  const profile = profileOf(store, facts);
  const scenario = storeScenario(facts, BuildError);
  const withTarget = (plan: Plan): Plan => {
    const members = plan.members.map((member) => member.name);
    return { ...plan, target: { kind: "store", store, builds: builds.map((build) => ({ ...build, members })) } };
  };
  const adopt = (plan: Plan, named?: NamedFaults): Plan => {
    const fitted = fitPlan(plan, storeFitting(stored.target, facts, randomOf, profile.pace), named);
    if ("problem" in fitted) throw new BuildError(fitted.problem);
    return withTarget(fitted);
  };
  return {
    name: stored.target,
    flags: flagsOf(store, facts),
    hashes: [...builds.map(optionOfBuild), `(store file ${store.hash})`],
    profile,
    searched: scenario,
    scenarios: () => [scenario],
    trial(isLight) {
      const { plans, ...trial } = trialOf(
        { ...facts, file: { name }, target: stored.target },
        randomOf,
        isLight || store.native?.isCostly || store.isCore,
      );
      return { ...trial, plans: [withTarget(plans[0]), withTarget(plans[1])] };
    },
    complete: adopt,
    adopt,
    run: (plan, options, look) =>
      store.isCore
        ? runCore({ stored, script }, plan, options, look)
        : new StoreRun({ stored, script }, plan).run(options, look),
  };
}
