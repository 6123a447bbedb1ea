/*
 * The plans that the search generates for a store.
 */

import { describe, expect, test } from "vitest";
import { generatePlan, variantStreamOf } from "../../scenarios/generate/generate-plan.ts";
import { isRepair, repairOf } from "../../scenarios/plan/faults.ts";
import { allAbilitiesOf, withMadeFault } from "../../scenarios/plan/interrupt-faults.ts";
import { auditNames, type Plan } from "../../scenarios/plan/plan.ts";
import { checkPlan } from "../../scenarios/plan/plan-format.ts";
import { profiles, type WorldProfile } from "../../scenarios/plan/profile.ts";
import { PlanSearch } from "../../scenarios/search/plan-search.ts";
import { contractOf } from "../../scenarios/store/contract.ts";
import type { StoreFacts } from "../../scenarios/store/facts.ts";
import { storeScenario } from "../../scenarios/store/search/store-scenario.ts";
import { storeFeatures } from "../../scenarios/store/search/store-topics.ts";
import { Settings } from "../../scenarios/store/settings.ts";
import { planOnStore } from "../../scenarios/store/store-plan.ts";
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
const callsOf = ({ clients, phases }: Plan) =>
  clients.flatMap(({ calls }) => calls).filter(({ atMs }) => atMs < phases.safetyMs);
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

  test("have more faults with a stretch, and nearly as many calls for each", () => {
    const { pace, ...world } = withFewCalls(guestProfile);
    const light = (plans: readonly Plan[]) => plans.filter(({ features }) => features?.includes("load-of/light"));
    const [usual, long] = [
      light(simulated.slice(0, 80)),
      light(plansOf(80, {}, { ...world, pace: { ...pace, stretches: [3] } })),
    ];
    const callsForEachFault = (plans: readonly Plan[]) => plans.flatMap(callsOf).length / faultsOf(plans).length;
    expect(faultsOf(long).length).toBeGreaterThan(2 * faultsOf(usual).length);
    expect(callsForEachFault(long)).toBeGreaterThan(0.8 * callsForEachFault(usual));
  });

  test("use each row of the tables", () => {
    const rows = Object.entries(storeFeatures(facts)).flatMap(([kind, { features }]) =>
      Object.keys(features).map((name) => `${kind}/${name}`),
    );
    const scenario = storeScenario(facts);
    const outlines = Array.from({ length: 1_000 }, (_, seed) =>
      scenario.outlineOf(variantStreamOf(scenario, randomOf(seed)), guestProfile),
    );
    expect(outlines.flatMap(({ names }) => names)).toEqual(expect.arrayContaining(rows));
  });

  test("keep the faults that only the simulator has", () => {
    expect(namesOf(simulated)).toEqual(
      expect.arrayContaining(["stall", "interrupt", "delayLink", "lagConnections", "clockDrift"]),
    );
  });

  test("have each audit, unless the file switches it off", () => {
    const auditsOf = (plans: readonly Plan[]) => new Set(plans.flatMap(({ audits = [] }) => audits));
    expect(auditsOf(simulated)).toEqual(new Set(auditNames));
    expect(auditsOf(plansOf(40, { ...contractOf({ worksWhenIdle: true }), promises: ["durable"] }))).toEqual(
      new Set(["majority", "restarts"]),
    );
  });

  test("have values above 1 KiB only if the file allows them", () => {
    const sizesOf = (plans: readonly Plan[]) =>
      plans.flatMap(callsOf).map(({ operation }) => (operation.op === "put" ? operation.value.length : 0));
    expect(
      [simulated, plansOf(150, { limits: { valueBytesMax: 5_000 } })].map((plans) => Math.max(...sizesOf(plans))),
    ).toEqual([1_024, 5_000]);
  });

  test("have faults in each run", () => {
    expect(simulated.filter((plan) => faultsOf([plan]).length === 0).map(({ seed }) => seed)).toEqual([]);
  });

  test("have few calls in some runs, and hundreds at once in others", () => {
    const light = simulated.filter(({ features = [] }) => features.includes("load-of/light"));
    expect(light.length).toBeGreaterThan(0.2 * simulated.length);
    expect(light.flatMap(callsOf).length / light.length).toBeLessThan(70);
    const heavy = simulated.find(({ features = [] }) => features.includes("load-of/heavy")) ?? expect.unreachable();
    const starts = heavy.clients.map(({ calls }) => calls[0]?.atMs);
    expect(Math.max(...starts.map((ms) => starts.filter((other) => other === ms).length))).toBeGreaterThan(100);
  });

  test("hand the majority over without a pause, and write a new key at each node then", () => {
    const plans = simulated.filter(({ features = [] }) => features.includes("faults-of/handovers"));
    const swapsMs = ({ faults }: Plan): number[] =>
      faults.flatMap(({ atMs, fault }, position) => {
        const before = faults[position - 1];
        return fault.fault === "isolate" && before?.atMs === atMs && before.fault.fault === "healNetwork" ? atMs : [];
      });
    const plan = plans.find((each) => swapsMs(each).length > 0) ?? expect.unreachable();
    const [swapMs = 0] = swapsMs(plan);
    const writers = plan.clients.filter(
      ({ failover, calls }) => !failover && Math.abs((calls[0]?.atMs ?? 0) - swapMs) < 40,
    );
    expect(new Set(writers.map(({ home }) => home)).size).toBe(3);
  });

  test("let a node miss many writes, and disturb its return only with faults that the store survives", () => {
    const catchUpsOf = (plans: readonly Plan[]) => plans.filter((it) => it.features?.[1] === "faults-of/catch-ups");
    const plans = catchUpsOf(simulated).filter(
      ({ features }) => features?.join() === "load-of/backlogs,faults-of/catch-ups",
    );
    for (const { faults, ...plan } of plans) {
      const away = faults.find(({ fault }) => repairOf(fault) !== undefined) ?? expect.unreachable();
      const back =
        faults.find(({ fault }) => fault.fault === repairOf(away.fault)?.fault)?.atMs ?? plan.phases.safetyMs;
      const missed = callsOf({ ...plan, faults }).filter(({ atMs }) => atMs > away.atMs && atMs < back);
      expect([plan.seed, missed.length >= 12 || back - away.atMs < 1_000]).toEqual([plan.seed, true]);
    }
    expect(namesOf(plans)).toEqual(expect.arrayContaining(["stall", "slowDisk", "slowLinks"]));
    const scenario = storeScenario({ ...facts, ...contractOf({ exceptFaults: ["pause", "slowLinks", "slowDisk"] }) });
    const unfitted = simulated.map(({ seed }) =>
      generatePlan(scenario, { seed, random: randomOf(seed), world: guestProfile }),
    );
    expect(namesOf(catchUpsOf(unfitted)).filter((name) => /^(?:stall|slow|lag)/.test(name))).toEqual([]);
  });

  test("let syncs fail at several nodes while writes come, and then cut the power of those nodes", () => {
    const plans = plansOf(
      300,
      contractOf({ exceptFaults: ["partition", "pause", "slowLinks", "slowDisk", "clockJump"] }),
    );
    const episodes = plans.flatMap((plan) =>
      plan.faults.flatMap(({ atMs, fault }, position) => {
        const [second, loss] = plan.faults.slice(position + 1).map((it) => it.fault.fault);
        const hasWrites = callsOf(plan).some((it) => it.operation.op === "put" && Math.abs(it.atMs - atMs) < 8);
        return fault.fault === "failSync" && second === "failSync" && loss === "kill" ? hasWrites : [];
      }),
    );
    expect(episodes.filter((hasWrites) => hasWrites).length).toBeGreaterThan(episodes.length / 2);
    expect(faultsOf(plans)).toContainEqual(expect.objectContaining({ after: "synced", by: "failDisk" }));
  });

  test("aim their calls at late faults as well as at early ones", () => {
    const light = simulated.filter(({ features = [] }) => features.includes("load-of/light"));
    const countIn = (half: number): number =>
      light.flatMap((plan) =>
        callsOf(plan).filter(({ atMs }) => atMs > 0 && Math.floor((2 * atMs) / plan.phases.safetyMs) === half),
      ).length;
    expect(countIn(1)).toBeGreaterThan(0.2 * countIn(0));
  });

  test("have a steady load for the default seed, so that a single run gives each check its evidence", () => {
    expect(simulated[1]?.features).toContain("load-of/steady");
  });

  test("limit their calls in a world without limits, however long its runs are", () => {
    for (const { clients } of plansOf(2, { failoverMs: 60_000 }, profiles.real))
      expect(clients.flatMap(({ calls }) => calls).length).toBeLessThan(3_000);
  });

  test("take each choice of a setting that varies", () => {
    const plans = plansOf(30, { varied: { batch: ["64", "1", "2"] } });
    expect(new Set(plans.map(({ settings }) => settings?.["batch"]))).toEqual(new Set([undefined, "1", "2"]));
    for (const plan of plans) expect(checkPlan(plan)).toMatchObject({ ok: true });
  });

  test("let a drill wait for their faults", () => {
    for (const { phases } of plansOf(5, {}, withFewCalls(profiles.real)))
      expect(phases.safetyMs).toBeGreaterThan(phases.faultsMs ?? Number.POSITIVE_INFINITY);
  });

  test("repeat operations beside writes, at a node that a fault has just hit, and take it away afterwards", () => {
    const episodes = plansOf(120, {
      operations: ["snapshot"],
      ...contractOf({ exceptFaults: ["slowLinks", "slowDisk", "failingDisk", "clockJump"] }),
    }).flatMap((plan) =>
      plan.faults.flatMap(({ atMs, fault }) => {
        if (fault.fault !== "operation") return [];
        const near = plan.faults.filter(
          (it) => "target" in it.fault && it.fault.target === fault.target && Math.abs(it.atMs - atMs) < 1_000,
        );
        const writes = callsOf(plan).filter((it) => it.operation.op === "put" && Math.abs(it.atMs - atMs) < 8);
        return {
          meetsWrites: writes.length > 0,
          isRepeated: near.some((it) => it.atMs !== atMs && it.fault.fault === "operation"),
          followsFault: near.some((it) => it.atMs < atMs && it.fault.fault !== "operation"),
          precedesOutage: near.some((it) => it.atMs > atMs && ["kill", "isolate", "pause"].includes(it.fault.fault)),
        };
      }),
    );
    for (const kind of ["meetsWrites", "isRepeated", "followsFault", "precedesOutage"] as const)
      expect([kind, episodes.filter((it) => it[kind]).length > episodes.length / 5]).toEqual([kind, true]);
  });

  test("have no fault of exceptFaults, not even at a moment", () => {
    const withoutPowerLoss = faultsOf(plansOf(40, contractOf({ exceptFaults: ["powerLoss"] }))).flatMap(withMadeFault);
    expect(withoutPowerLoss.filter((fault) => "powerLoss" in fault && fault.powerLoss)).toEqual([]);
    const exceptFaults = ["kill", "partition", "slowLinks", "slowDisk", "failingDisk", "clockJump"] as const;
    expect(namesOf(plansOf(20, contractOf({ exceptFaults })))).toEqual(["interrupt", "pause", "stall"]);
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
  expect(plans[0]?.features).toContain("load-of/steady");
  for (const plan of plans) {
    expect(generatePlan(scenario, { seed: plan.seed, random: randomOf(plan.seed), world: profile })).toEqual(plan);
  }
});

test.for([
  [["1", "2"], { vary: true }, "write { varies: true }"],
  [["1"], { varies: true }, "give it at least two texts"],
  [[1, 2], { varies: true }, "give it at least two texts"],
  ["1", { varies: true }, "give it at least two texts"],
] as const)("a setting with the choices %j and the options %j is refused", ([choices, options, remedy]) => {
  expect(() => Reflect.apply(new Settings([]).setting, undefined, ["batch", choices, options])).toThrow(remedy);
});

test("a plan keeps its hazards and its file system, and otherwise gets that of the store", () => {
  const [plan = expect.fail("one plan was asked for")] = plansOf(1, { fileSystem: "posix" });
  const own = { hazards: ["lateBytes"], fileSystem: "ext4" } as const;
  expect([plan.fileSystem, plansOf(1)[0]?.fileSystem]).toEqual(["posix", undefined]);
  const refitted = fitted({ ...plan, ...own }, { ...facts, fileSystem: "posix" });
  expect(checkPlan(refitted)).toMatchObject({ ok: true, plan: own });
});

test("a search begins each topic with a short run, and goes on with long ones", () => {
  const profile: WorldProfile = { ...guestProfile, pace: { ...withFewCalls(guestProfile).pace, stretches: [1, 3] } };
  const scenario = storeScenario({
    ...facts,
    nodes: 1,
    ...contractOf({ exceptFaults: ["kill", "slowDisk", "failingDisk", "clockJump"] }),
  });
  const search = new PlanSearch({ scenario, profile, firstSeed: 1, seedStep: 1, randomOf });
  const stretches = Array.from({ length: 12 }, () => search.next())
    .map(({ seed }) => scenario.outlineOf(variantStreamOf(scenario, randomOf(seed)), profile))
    .flatMap(({ turn, stretch }) => (turn.name === "pairs" ? stretch : []));
  expect(stretches.slice(0, 3)).toEqual([1, 3, 3]);
});
