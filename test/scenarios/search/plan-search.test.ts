import { describe, expect, test } from "vitest";
import { lockServices } from "../../../scenarios/catalog/topics/applications.ts";
import { combine, combined } from "../../../scenarios/catalog/topics/combined.ts";
import { featureKinds } from "../../../scenarios/catalog/topics/features.ts";
import { anyFaults } from "../../../scenarios/catalog/topics/operations.ts";
import { mainTopics } from "../../../scenarios/catalog/topics/topics.ts";
import { abilityNames } from "../../../scenarios/plan/faults/abilities.ts";
import { kindsOfFault, possibilitiesOfEtcd } from "../../../scenarios/plan/faults/counted-faults.ts";
import { faultNames, faultTable } from "../../../scenarios/plan/faults/faults.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { parsePlan, serialisePlan } from "../../../scenarios/plan/plan-format.ts";
import { profiles, type WorldProfile } from "../../../scenarios/plan/profile.ts";
import type { Scenario } from "../../../scenarios/plan/scenario.ts";
import { generatePlan } from "../../../scenarios/search/generate/generate-plan.ts";
import type { Feature } from "../../../scenarios/search/generate/recipe.ts";
import { PlanSearch } from "../../../scenarios/search/plan-search.ts";
import { SimRandom } from "../../../sim/machine/random.ts";
import { etcdProfile } from "../../../sim/world/profile.ts";

const callsMax = 100;
/** A world that can do everything, but affords few calls. */
const frugal: WorldProfile = {
  world: "real",
  pace: { ...profiles.real.pace, callsMax, probesPerSecond: 1 },
  abilities: new Set([...abilityNames, ...profiles.real.abilities, "ownMember"]),
};
/** Its plans are the cheapest to generate. */
const idle: WorldProfile = {
  world: "real",
  pace: { ...frugal.pace, callsMax: 1, clientsMax: 1 },
  abilities: new Set(),
};
const randomOf = (seed: number) => new SimRandom(seed);

function searched(runs: number, { firstSeed = 1, profile = frugal } = {}) {
  const search = new PlanSearch({ scenario: combined, profile, firstSeed, seedStep: 1, randomOf });
  return Array.from({ length: runs }, () => search.next());
}
const has = (feature: string) => (plan: Plan) => plan.features?.includes(feature) === true;

describe("a search of 110 runs", () => {
  const plans = searched(110);

  test("generates valid plans, which their seeds repeat", () => {
    for (const plan of plans) {
      expect(parsePlan(serialisePlan(plan))).toMatchObject({ ok: true });
      expect(generatePlan(combined, { seed: plan.seed, random: randomOf(plan.seed), world: frugal })).toEqual(plan);
    }
  });

  test("gives some drills the audits that need no exact replay, but none to a server without etcd's flags", () => {
    const auditsOf = (some: readonly Plan[]) => new Set(some.flatMap(({ audits = [] }) => audits));
    expect([auditsOf(plans), auditsOf(searched(10, { profile: idle }))]).toEqual([
      new Set(["majority", "restarts"]),
      new Set(),
    ]);
  });

  test("runs each topic with its own faults in its first half, and also with the faults of others", () => {
    const isIntact = (name: string) => (plan: Plan) => has(`load-of/${name}`)(plan) && has(`faults-of/${name}`)(plan);
    const late = mainTopics.filter(
      ({ name, hasAnyFaults }) => !hasAnyFaults && !plans.slice(0, 55).some(isIntact(name)),
    );
    expect(late.map(({ name }) => name)).toEqual([]);
    expect(plans.filter((plan) => !mainTopics.some(({ name }) => isIntact(name)(plan))).length).toBeGreaterThan(10);
  });

  test("uses every feature, and nine in ten pairs of the common ones", () => {
    const rows = Object.entries(featureKinds).flatMap(([kind, { features }]) =>
      Object.entries(features).map(([name, row]) => ({ ...row, name: `${kind}/${name}` })),
    );
    expect(rows.filter(({ name }) => !plans.some(has(name))).map(({ name }) => name)).toEqual([]);
    const common = rows
      .filter(({ isRare, fits }) => isRare !== true && (fits?.({}) ?? true))
      .map(({ name }) => plans.filter(has(name)));
    const pairs = common.flatMap((runs, position) => common.slice(position + 1).map((other) => [runs, other] as const));
    const met = pairs.filter(([runs, other]) => runs.some((plan) => other.includes(plan)));
    expect(met.length / pairs.length).toBeGreaterThan(0.9);
  });

  test("keeps to the calls that the pace affords", () => {
    // The workload of users has a rate of its own, and fewer members afford up to twice as many calls.
    for (const { clients, phases, members } of plans.filter((plan) =>
      plan.clients.every(({ user }) => user === undefined),
    )) {
      const calls = clients.flatMap((client) => client.calls).filter(({ atMs }) => atMs < phases.safetyMs);
      expect(calls.length).toBeLessThan((members.length < 3 ? 3 : 1.5) * callsMax);
    }
  });
});

test("each feature changes the plan of a run", () => {
  const planWith = (features: readonly [string, Feature][], host: typeof anyFaults, seed: number): string => {
    const recipe = { load: host, faults: host, features: new Map(features) };
    const scenario: Scenario = { ...combined, variant: (random, profile) => combine(random, profile, recipe) };
    return JSON.stringify({ ...generatePlan(scenario, { seed, random: randomOf(seed), world: frugal }), features: [] });
  };
  const rows = Object.values(featureKinds).flatMap(({ features }) => Object.entries(features));
  const withoutEffect = rows.filter((row) => {
    const host = (row[1].fits?.({}) ?? true) ? anyFaults : lockServices;
    return [1, 2, 3, 4, 5, 6, 7, 8].every((seed) => planWith([row], host, seed) === planWith([], host, seed));
  });
  expect(withoutEffect.map(([name]) => name)).toEqual([]);
});

test("combined runs make every fault of the table, except those that are listed here", () => {
  const plans = Array.from({ length: 400 }, (_, seed) =>
    generatePlan(combined, { seed, random: randomOf(seed), world: frugal }),
  );
  const made = new Set(plans.flatMap(({ faults }) => faults.map(({ fault }) => fault.fault)));
  const missing = faultNames.filter((name) => !made.has(name) && faultTable[name].isRepair !== true);
  // generate/fault-classes.ts has the reasons.
  expect(missing).toEqual([
    "lagConnections",
    "breakConnection",
    "dropReply",
    "delayRequest",
    "dropClient",
    "loseMessage",
    "delayMessage",
    "repeatMessage",
    "lateFileCalls",
    "failRead",
    "damageRecord",
    "flipValue",
    "damageDisk",
    "wrongClock",
    "changeRelease",
    "enableDowngrade",
    "operation",
  ]);
  // Otherwise each result would name such a kind in its line `never`. A target with several releases has its own topic.
  const kinds: readonly string[] = [...made].flatMap(kindsOfFault);
  expect(possibilitiesOfEtcd(etcdProfile).faults.filter((kind) => !kinds.includes(kind))).toEqual(["changeRelease"]);
});

test("leases are checked, except on an etcd whose members may have unequal election timeouts", () => {
  const onEtcd: WorldProfile = { ...frugal, abilities: new Set([...abilityNames, "flags"]) };
  const unchecked = (profile: WorldProfile) =>
    searched(45, { profile }).filter(({ checks }) => checks.includes("linearizable") && !checks.includes("leases"));
  expect(unchecked(frugal)).toEqual([]);
  expect([...new Set(unchecked(onEtcd).map(({ features }) => features?.[1]))]).toEqual(["faults-of/late-messages"]);
});

test("no run with automatic compactions checks watches, because its history lacks those compactions", () => {
  const plans = Array.from({ length: 600 }, (_, seed) => combined.variant?.(randomOf(seed), frugal, seed) ?? {});
  const compacting = plans.filter(({ cluster }) => "autoCompactionPeriodMs" in (cluster?.config ?? {}));
  expect(compacting).not.toEqual([]);
  expect(compacting.filter(({ checks }) => checks?.includes("watch"))).toEqual([]);
});

test("the first run of a tuned topic has fewer features than its second", () => {
  const plans = searched(200, { profile: idle });
  const sizes = ["watch-edges", "slow-watchers", "crashes-in-sync", "many-snapshots"].map((name) =>
    plans
      .filter(has(`load-of/${name}`))
      .filter(has(`faults-of/${name}`))
      .map(({ features = [] }) => features.length),
  );
  const totalOf = (run: number): number => sizes.reduce((sum, ofTopic) => sum + (ofTopic[run] ?? 0), 0);
  expect(2 * totalOf(0)).toBeLessThan(totalOf(1));
});

test("the order of the topics depends on the first seed", () => {
  const orders = [1, 100_000].map((firstSeed) => searched(12, { firstSeed }).map(({ features }) => features?.[0]));
  expect(orders[0]).not.toEqual(orders[1]);
});

test("a world gets no feature that needs an ability which it lacks", () => {
  const plans = searched(40, { profile: { ...frugal, abilities: new Set(["processes"]) } });
  expect(plans.filter((plan) => plan.exercises !== undefined || plan.contenders !== undefined)).toEqual([]);
  expect(plans.flatMap(({ features }) => features)).not.toContain("fault/isolate");
  expect(plans.flatMap(({ features }) => features)).toContain("fault/pause");
});
