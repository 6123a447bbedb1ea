/*
 * The plans that the search generates for a store.
 */
import { describe, expect, test } from "vitest";
import { generatePlan } from "../../scenarios/generate/generate-plan.ts";
import { isRepair } from "../../scenarios/plan/faults.ts";
import { allAbilitiesOf, withMadeFault } from "../../scenarios/plan/interrupt-faults.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import { checkPlan } from "../../scenarios/plan/plan-format.ts";
import { profiles, type WorldProfile } from "../../scenarios/plan/profile.ts";
import { PlanSearch } from "../../scenarios/search/plan-search.ts";
import type { StoreFacts } from "../../scenarios/server/store/facts.ts";
import { planOnStore } from "../../scenarios/server/store/store-plan.ts";
import { storeScenario } from "../../scenarios/server/store/store-scenario.ts";
import { storeFeatures } from "../../scenarios/server/store/store-topics.ts";
import { profileWith } from "../../sim/guest/world/profile.ts";
import { SimRandom } from "../../sim/random.ts";

const guestProfile = profileWith("diskDamage", "operations");
const facts: StoreFacts = {
  nodes: 3,
  ports: ["client"],
  promises: ["linearizable-writes", "durable"],
  has: ["read", "write", "compareAndSet", "isLeader"],
};
const randomOf = (seed: number): SimRandom => new SimRandom(seed);
/** Few calls make the plans cheap. */
const withFewCalls = (profile: WorldProfile): WorldProfile => ({
  ...profile,
  pace: { ...profile.pace, callsMax: 10, probesPerSecond: 1 },
});

function fitted(plan: Plan, store: StoreFacts): Plan {
  const result = planOnStore(plan, store, (seed) => randomOf(1).fork(seed));
  if ("problem" in result) throw new Error(result.problem);
  return result;
}

function plansOf(count: number, changes: Partial<StoreFacts> = {}, profile = withFewCalls(guestProfile)): Plan[] {
  const store = { ...facts, ...changes };
  return Array.from({ length: count }, (_, seed) =>
    fitted(generatePlan(storeScenario(store), { seed, random: randomOf(seed), world: profile }), store),
  );
}

const faultsOf = (plans: readonly Plan[]) =>
  plans.flatMap(({ faults }) => faults.map(({ fault }) => fault)).filter((fault) => !isRepair(fault));
const namesOf = (plans: readonly Plan[]): string[] =>
  [
    ...new Set(
      faultsOf(plans)
        .flatMap(withMadeFault)
        .map(({ fault }) => fault),
    ),
  ].sort();

const simulated = plansOf(150);

describe("the plans of a store", () => {
  test.each([1, 2, 5])("are valid on %i nodes, and fitting them again changes nothing", (nodes) => {
    for (const plan of plansOf(25, { nodes, failoverMs: 100 * nodes })) {
      expect(checkPlan(plan)).toMatchObject({ ok: true });
      expect(fitted(plan, { ...facts, nodes, failoverMs: 100 * nodes })).toEqual(plan);
    }
  });

  test("use each row of the tables", () => {
    const rows = Object.entries(storeFeatures(facts)).flatMap(([kind, { features }]) =>
      Object.keys(features).map((name) => `${kind}/${name}`),
    );
    expect(simulated.flatMap(({ features = [] }) => features)).toEqual(expect.arrayContaining(rows));
  });

  test("keep the faults that only the simulator has", () => {
    expect(namesOf(simulated)).toEqual(expect.arrayContaining(["stall", "interrupt", "delayLink", "clockDrift"]));
  });

  test("have faults in each run, and about as many calls as the simulator affords", () => {
    expect(simulated.filter((plan) => faultsOf([plan]).length === 0)).toEqual([]);
    for (const { clients, phases } of plansOf(5, { failoverMs: 5_000 }, guestProfile)) {
      const calls = clients.flatMap(({ calls }) => calls).filter(({ atMs }) => atMs < phases.safetyMs);
      expect(calls.length / guestProfile.pace.callsMax).toBeCloseTo(1, 0);
    }
  });

  test("have no fault of exceptFaults, not even at a moment", () => {
    const withoutPowerLoss = faultsOf(plansOf(40, { exceptFaults: ["powerLoss"] })).flatMap(withMadeFault);
    expect(withoutPowerLoss.filter((fault) => "powerLoss" in fault && fault.powerLoss)).toEqual([]);
    const exceptFaults = ["kill", "partition", "slowLinks", "slowDisk", "failingDisk", "clockJump"] as const;
    expect(namesOf(plansOf(20, { exceptFaults }))).toEqual(["pause", "stall"]);
  });

  test("have damage and operations only if the file names them, and damage one node in each sequence", () => {
    expect(namesOf(simulated).filter((name) => ["damageDisk", "operation"].includes(name))).toEqual([]);
    const plans = plansOf(60, { survivesDamage: ["cutFile"], operations: ["snapshot", "rejoin"] });
    const chosen = faultsOf(plans).flatMap((it) =>
      it.fault === "damageDisk" ? it.how : it.fault === "operation" ? it.name : [],
    );
    expect(new Set(chosen)).toEqual(new Set(["cutFile", "snapshot", "rejoin"]));
    const victimsOf = (plan: Plan) => faultsOf([plan]).flatMap((it) => (it.fault === "damageDisk" ? it.target : []));
    expect(Math.max(...plans.map((plan) => new Set(victimsOf(plan)).size))).toBeLessThanOrEqual(2);
    for (const plan of plans) expect(checkPlan(plan)).toMatchObject({ ok: true });
  });

  test("need only the abilities of their world", () => {
    const profile = withFewCalls({ ...profiles.real, abilities: new Set(["processes", "cut"] as const) });
    expect(new Set(faultsOf(plansOf(40, {}, profile)).flatMap(allAbilitiesOf))).toEqual(profile.abilities);
  });
});

test("a search tries each topic early, and a seed alone repeats its plan", () => {
  const [scenario, profile] = [storeScenario(facts), withFewCalls(guestProfile)];
  const search = new PlanSearch({ scenario, profile, firstSeed: 1, seedStep: 1, randomOf });
  const plans = Array.from({ length: 20 }, () => search.next());
  const topicsOf = (all: readonly Plan[]) => new Set(all.map(({ features = [] }) => features[1]));
  expect(topicsOf(plans)).toEqual(topicsOf(simulated));
  expect(plans[0]?.features).toContain("faults-of/any-faults");
  for (const plan of plans) {
    expect(generatePlan(scenario, { seed: plan.seed, random: randomOf(plan.seed), world: profile })).toEqual(plan);
  }
});
