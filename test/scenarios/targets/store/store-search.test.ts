/*
 * The plans that the search generates for a store.
 */

import { describe, expect, test } from "vitest";
import { faultTable, isRepair } from "../../../../scenarios/plan/faults/faults.ts";
import { allAbilitiesOf, withMadeFault } from "../../../../scenarios/plan/faults/interrupt-faults.ts";
import { auditNames, type Plan } from "../../../../scenarios/plan/plan.ts";
import { checkPlan } from "../../../../scenarios/plan/plan-format.ts";
import { profiles } from "../../../../scenarios/plan/profile.ts";
import { roundsOf } from "../../../../scenarios/plan/rounds.ts";
import { generatePlan } from "../../../../scenarios/search/generate/generate-plan.ts";
import { PlanSearch } from "../../../../scenarios/search/plan-search.ts";
import type { StoreFacts } from "../../../../scenarios/targets/store/facts.ts";
import { optionalParts } from "../../../../scenarios/targets/store/search/optional-parts.ts";
import { partNames } from "../../../../scenarios/targets/store/search/parts.ts";
import { storeScenario } from "../../../../scenarios/targets/store/search/store-scenario.ts";
import { Settings } from "../../../../scenarios/targets/store/settings.ts";
import { planOnStore } from "../../../../scenarios/targets/store/store-plan.ts";
import { sizeOfValue } from "../../../../scenarios/workloads/large-values.ts";
import { SimRandom } from "../../../../sim/machine/random.ts";
import { profileWith } from "../../../../sim/world/profile.ts";

const guestProfile = profileWith("diskDamage", "operations", "clients");
const withBreaks = profileWith(...guestProfile.abilities, "breaks", "connections");
const facts: StoreFacts = {
  nodes: 3,
  ports: ["client"],
  promises: ["linearizable-writes", "durable"],
  has: ["read", "write", "compareAndSet", "isLeader"],
};
const randomOf = (seed: number): SimRandom => new SimRandom(seed);

function fitted(plan: Plan, store: StoreFacts): Plan {
  const result = planOnStore(plan, store, (seed) => randomOf(1).fork(seed));
  if ("problem" in result) throw new Error(result.problem);
  return result;
}

function plansOf(count: number, changes: Partial<StoreFacts> = {}, profile = guestProfile, seedStep = 1): Plan[] {
  const store = { ...facts, ...changes };
  return Array.from({ length: count }, (_, seed) =>
    fitted(
      generatePlan(storeScenario(store), { seed: seed * seedStep, random: randomOf(seed), world: profile }),
      store,
    ),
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

const isStorm = ({ features }: Plan): boolean => features?.[0] === "rounds/storms";
/** Their seeds are multiples of eleven, so only their random streams decide their kinds. */
const simulated = plansOf(80, {}, guestProfile, 11).filter((plan) => !isStorm(plan));
/** A world whose restarts take time has mixed rounds in place of storms. */
const withoutStorms = { ...guestProfile, pace: { ...guestProfile.pace, awaitsRestarts: true } };
const mixedPlansOf = (count: number, changes: Partial<StoreFacts> = {}) =>
  mixedOf(plansOf(count, changes, withoutStorms, 11));
const mixedOf = (plans: readonly Plan[]) => plans.filter(({ features }) => features?.includes("rounds/mixed"));

describe("the plans of a store", () => {
  test.each([1, 2, 5])("are valid on %i nodes, and fitting them again changes nothing", (nodes) => {
    const changes = { nodes, failoverMs: 100 * nodes, operations: ["snapshot", "leave"] };
    for (const plan of plansOf(25, changes)) {
      expect(checkPlan(plan)).toMatchObject({ ok: true });
      expect(fitted(plan, { ...facts, ...changes })).toEqual(plan);
    }
  });

  test.each([guestProfile, profiles.real])(
    "have the $pace.rounds rounds of their world, each with its own clients",
    (profile) => {
      const plans = mixedOf(plansOf(12, {}, profile));
      expect(new Set(plans.map((plan) => roundsOf(plan).length))).toEqual(new Set([profile.pace.rounds]));
      for (const plan of plans) {
        const roundAt = (ms: number) => roundsOf(plan).findIndex(({ untilMs }) => ms < untilMs);
        const spanning = plan.clients.filter(({ calls }) => new Set(calls.map(({ atMs }) => roundAt(atMs))).size > 1);
        expect(spanning).toEqual([]);
      }
    },
  );

  test("use each part of a round", () => {
    expect(simulated.flatMap(({ features }) => features)).toEqual(
      expect.arrayContaining(partNames.filter((it) => !(it in optionalParts)).map((it) => `part/${it}`)),
    );
  });

  test.each<[Partial<StoreFacts>, string]>([
    [
      { operations: ["snapshot"] },
      "catchUp emptyLogs forgottenLease handover lateAnswers migration rivals secondCrash shortTerms splitVote succession unanswered",
    ],
    [{ has: ["read", "write"] }, "catchUp forgottenLease secondCrash succession"],
    [{ except: { partition: "a reason" } }, "catchUp handover secondCrash splitVote"],
    [
      { except: { interrupt: "a reason", slowLinks: "a reason" } },
      "catchUp forgottenLease handover secondCrash succession",
    ],
    [{ nodes: 1 }, "secondCrash"],
  ])("with %j have the patterns %j", (changes, names) => {
    const features = new Set(
      searched(changes.except?.["interrupt"] ? 40 : 13, changes).flatMap(({ features = [] }) => features),
    );
    expect(
      [...features]
        .flatMap((it) => it.split("pattern/")[1] ?? [])
        .sort()
        .join(" "),
    ).toBe(names);
  });

  test("keep the faults that only the simulator has", () => {
    expect(namesOf(simulated)).toEqual(
      expect.arrayContaining(["stall", "interrupt", "delayLink", "lagConnections", "clockDrift"]),
    );
  });

  test("have each audit, unless the file switches it off", () => {
    const auditsOf = (plans: readonly Plan[]) => new Set(plans.flatMap(({ audits = [] }) => audits));
    expect(auditsOf(simulated)).toEqual(new Set(auditNames));
    expect(auditsOf(plansOf(40, { except: { idle: "a reason" }, promises: ["durable"] }))).toEqual(
      new Set(["checkpoints", "majority", "restarts"]),
    );
  });

  test("have values above 1 KiB only if the file allows them", () => {
    const sizesOf = (plans: readonly Plan[]) =>
      plans.flatMap(callsOf).map(({ operation }) => (operation.op === "put" ? sizeOfValue(operation.value) : 0));
    expect(
      [simulated, plansOf(20, { limits: { valueBytesMax: 500_000 } })].map((plans) => Math.max(...sizesOf(plans))),
    ).toEqual([1_024, 500_000]);
  });

  test("obey the smallest limit for values", () => {
    const writes = plansOf(20, { limits: { valueBytesMax: 32 } })
      .flatMap(callsOf)
      .map(({ operation }) => (operation.op === "txn" ? operation.success[0] : operation));
    expect(Math.max(...writes.map((it) => (it?.op === "put" ? sizeOfValue(it.value) : 0)))).toBe(32);
  });

  test("compare a value before their first fault if their reads may be stale", () => {
    const compares = (plan: Plan) => callsOf(plan).some(({ atMs, operation }) => atMs === 0 && operation.op === "txn");
    expect(simulated.filter((plan) => !compares(plan)).map(({ seed }) => seed)).toEqual([]);
  });

  test("have faults in each run", () => {
    expect(simulated.filter((plan) => faultsOf([plan]).length === 0).map(({ seed }) => seed)).toEqual([]);
  });

  test("have few calls in most rounds, and many at once in some", () => {
    const plans = mixedPlansOf(80);
    expect(plans.flatMap(callsOf).length / plans.flatMap(roundsOf).length).toBeLessThan(60);
    const mostAtOnce = ({ clients }: Plan): number => {
      const starts = clients.map(({ calls }) => calls[0]?.atMs);
      return Math.max(...starts.map((ms) => starts.filter((other) => other === ms).length));
    };
    expect(Math.max(...plans.map(mostAtOnce))).toBeGreaterThan(100);
  });

  test("hand the majority over without a pause", () => {
    const swaps = ({ faults }: Plan): boolean =>
      faults.some(({ atMs, fault }, position) => {
        const before = faults[position - 1];
        return fault.fault === "isolate" && before?.atMs === atMs && before.fault.fault === "healNetwork";
      });
    expect(simulated.filter(swaps).length).toBeGreaterThan(simulated.length / 5);
  });

  test("have only the parts whose faults the store survives, even before they are fitted", () => {
    const scenario = storeScenario({
      ...facts,
      except: { pause: "a reason", slowLinks: "a reason", slowDisk: "a reason" },
    });
    const unfitted = simulated.map((_, seed) =>
      generatePlan(scenario, { seed, random: randomOf(seed), world: guestProfile }),
    );
    expect(namesOf(unfitted).filter((name) => /^(?:stall|slow|lag)/.test(name))).toEqual([]);
  });

  test("let writes meet the errors of disks", () => {
    const errors = simulated.flatMap((plan) =>
      plan.faults
        .filter(({ fault }) => fault.fault === "failSync" || fault.fault === "failFile")
        .map(({ atMs }) => callsOf(plan).some((it) => it.operation.op === "put" && Math.abs(it.atMs - atMs) < 8)),
    );
    expect(new Set(errors)).toEqual(new Set([true]));
    expect(faultsOf(simulated)).toContainEqual(expect.objectContaining({ after: "synced", by: "failDisk" }));
  });

  test("slow down only the snapshots of a node, whereas another scenario slows down all its files", () => {
    const filesOf = (plans: readonly Plan[]) => new Set(faultsOf(plans).flatMap((it) => ("file" in it ? it.file : [])));
    expect(filesOf(simulated)).toEqual(new Set(["any", "snapshot"]));
    expect(filesOf(simulated.map((plan) => fitted({ ...plan, scenario: "mine" }, facts)))).toEqual(new Set(["any"]));
  });

  test("end some rounds with all repairs and one outage, during which the others must take a write", () => {
    const lastOutages = mixedPlansOf(80).flatMap(({ faults }) =>
      faults.filter(({ atMs, fault }, position) => {
        const [before, repair, next] = [-1, 1, 2].map((offset) => faults[position + offset]);
        const followsRepairs = !isRepair(fault) && before?.atMs === atMs && before.fault.fault === "restart";
        return followsRepairs && repair?.atMs === atMs + 3_500 && next?.fault.fault === "healAll";
      }),
    );
    expect(lastOutages.length).toBeGreaterThan(40);
  });

  test("prefer the operation whose name suggests a snapshot", () => {
    const faults = faultsOf(plansOf(30, { operations: ["move", "takeSnapshot"] }));
    const countOf = (name: string): number =>
      faults.filter((it) => it.fault === "operation" && it.name === name).length;
    expect(countOf("takeSnapshot")).toBeGreaterThan(1.3 * countOf("move"));
  });

  test("call one operation at each node within one round", () => {
    const rolling = mixedPlansOf(180, { operations: ["leave"] }).filter((plan) =>
      roundsOf(plan).some(({ fromMs, untilMs }) => {
        const ofRound = plan.faults.filter(({ atMs }) => fromMs <= atMs && atMs < untilMs);
        const targets = ofRound.flatMap(({ fault }) => (fault.fault === "operation" ? fault.target : []));
        return plan.members.every(({ name }) => targets.includes(name));
      }),
    );
    expect(rolling.length).toBeGreaterThan(30);
  });

  test("prefer the operation whose name suggests a removal", () => {
    const countOf = (name: string): number =>
      faultsOf(plansOf(30, { operations: ["move", name] })).filter((it) => "name" in it && it.name === name).length;
    expect(countOf("removeNode")).toBeGreaterThan(countOf("inspectNode"));
  });

  test("ask for a snapshot in most rounds in which a fault waits for one", () => {
    const rounds = plansOf(30, { operations: ["snapshot", "a", "b", "c", "d"] }).flatMap((plan) =>
      roundsOf(plan).map(({ fromMs, untilMs }) =>
        plan.faults.flatMap(({ atMs, fault }) => (fromMs <= atMs && atMs < untilMs ? fault : [])),
      ),
    );
    const waiting = rounds.filter((faults) => faults.some((it) => "after" in it && it.after.startsWith("snapshot")));
    const asking = waiting.filter((faults) => faults.some((it) => "name" in it && it.name === "snapshot"));
    expect(asking.length).toBeGreaterThan(0.8 * waiting.length);
  });

  test("limit their calls in a world without limits, however long its runs are", () => {
    for (const { clients } of plansOf(2, { failoverMs: 60_000 }, profiles.real))
      expect(clients.flatMap(({ calls }) => calls).length).toBeLessThan(3_000);
  });

  test("take each choice of a setting that varies", () => {
    const plans = plansOf(30, { varied: { batch: ["64", "1", "2"] } });
    expect(new Set(plans.map(({ settings }) => settings?.["batch"]))).toEqual(new Set(["64", "1", "2"]));
    for (const plan of plans) expect(checkPlan(plan)).toMatchObject({ ok: true });
  });

  test("repeat operations beside writes, at a node that a fault has just hit, and take it away afterwards", () => {
    const episodes = plansOf(30, {
      operations: ["snapshot"],
      except: { slowLinks: "a reason", slowDisk: "a reason", failingDisk: "a reason", clockJump: "a reason" },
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
      expect(episodes.filter((it) => it[kind]).length, `${kind} in 30 plans`).toBeGreaterThan(60);
  });

  test("have no fault of except, not even at a moment", () => {
    const withoutPowerLoss = faultsOf(plansOf(40, { except: { powerLoss: "a reason" } })).flatMap(withMadeFault);
    expect(withoutPowerLoss.filter((fault) => "powerLoss" in fault && fault.powerLoss)).toEqual([]);
    const except = Object.fromEntries(
      ["kill", "partition", "slowLinks", "slowDisk", "failingDisk", "clockJump"].map((name) => [name, "a reason"]),
    );
    expect(namesOf(plansOf(20, { except }))).toEqual(["dropClient", "interrupt", "pause", "stall"]);
  });

  test.each([
    ["partition", ["client"]],
    ["dropClient", ["all"]],
    ["lostReply", []],
  ])("with %s in except break the connections from %j", (name, openers) => {
    const faults = faultsOf(plansOf(20, { except: { [name]: "a reason" } }, withBreaks));
    expect([...new Set(faults.flatMap((it) => (it.fault === "breakConnection" ? it.from : [])))]).toEqual(openers);
  });

  test("have damage and operations only if the file names them, and damage one node in each run", () => {
    expect(namesOf(simulated).filter((name) => ["damageDisk", "operation"].includes(name))).toEqual([]);
    const plans = plansOf(60, { survivesDamage: ["cutFile"], operations: ["snapshot", "rejoin"] });
    const chosen = faultsOf(plans).flatMap((it) =>
      it.fault === "damageDisk" ? it.how : it.fault === "operation" ? it.name : [],
    );
    expect(new Set(chosen)).toEqual(new Set(["cutFile", "snapshot", "rejoin"]));
    const victimsOf = (plan: Plan) => faultsOf([plan]).flatMap((it) => (it.fault === "damageDisk" ? it.target : []));
    expect(Math.max(...plans.map((plan) => new Set(victimsOf(plan)).size))).toBe(1);
    for (const plan of plans) expect(checkPlan(plan)).toMatchObject({ ok: true });
  });

  test("need only the abilities of their world", () => {
    const profile = { ...profiles.real, abilities: new Set(["processes", "cut"] as const) };
    expect(new Set(faultsOf(plansOf(40, {}, profile)).flatMap(allAbilitiesOf))).toEqual(profile.abilities);
  });
});

test.each([1, 77, 10_000_000])(
  "a search from seed %i begins with plain faults, and a seed alone repeats its plan",
  (firstSeed) => {
    const [scenario, profile] = [storeScenario(facts), guestProfile];
    const search = new PlanSearch({ scenario, profile, firstSeed, seedStep: 1, randomOf });
    const plans = Array.from({ length: 3 }, () => search.next());
    const faults = faultsOf(plans.slice(0, 2));
    expect(faults).toContainEqual({ fault: "kill", target: "leader", powerLoss: false });
    for (const target of ["n1", "n2", "n3"]) expect(faults).toContainEqual({ fault: "kill", target, powerLoss: true });
    expect(mixedOf(plans)).toEqual(plans.slice(2));
    for (const plan of plans) {
      expect(generatePlan(scenario, { seed: plan.seed, random: randomOf(plan.seed), world: profile })).toEqual(plan);
    }
  },
);

test.each([
  [1, 1],
  [500, 4],
  [10_000_000, 6],
])("twelve runs from seed %i in steps of %i have each fault and long outages", (firstSeed, seedStep) => {
  const scenario = storeScenario(facts);
  const search = new PlanSearch({ scenario, profile: guestProfile, firstSeed, seedStep, randomOf });
  const seeds = Array.from({ length: 12 }, (_, run) => firstSeed + run * seedStep);
  const inTurn = seeds.map((seed) => generatePlan(scenario, { seed, random: randomOf(seed), world: guestProfile }));
  for (const plans of [seeds.map(() => search.next()), inTurn]) {
    expect(plans.map(({ features }) => features?.[0])).toEqual(
      expect.arrayContaining(["rounds/eachFault", "rounds/longOutages"]),
    );
  }
});

test.each([2, 6, 12])("%i shards with twelve runs in all have each fault and long outages", (seedStep) => {
  const options = { scenario: storeScenario(facts), profile: guestProfile, seedStep, randomOf };
  const shards = Array.from({ length: seedStep }, (_, firstSeed) => new PlanSearch({ ...options, firstSeed }));
  const kinds = shards.flatMap((shard) => Array.from({ length: 12 / seedStep }, () => shard.next().features?.[0]));
  expect(kinds).toEqual(expect.arrayContaining(["rounds/eachFault", "rounds/longOutages"]));
});

function searched(runs: number, changes: Partial<StoreFacts>, profile = guestProfile, firstSeed = 1): Plan[] {
  const scenario = storeScenario({ ...facts, ...changes });
  const search = new PlanSearch({ scenario, profile, firstSeed, seedStep: 1, randomOf });
  return Array.from({ length: runs }, () => search.next());
}

describe("storms", () => {
  const stormsOf = (changes: Partial<StoreFacts> = {}) => plansOf(16, { inProcess: true, ...changes }).filter(isStorm);

  test("are most runs of nodes in the process, and follow the first twelve runs of other nodes", () => {
    expect(searched(20, { inProcess: true }).filter(isStorm).length).toBeGreaterThan(10);
    const ofOthers = searched(20, {}).map(isStorm);
    expect(ofOthers.indexOf(true)).toBeGreaterThanOrEqual(12);
  });

  test.each<[string, Partial<StoreFacts>, typeof guestProfile]>([
    ["a sole node", { nodes: 1 }, guestProfile],
    ["a file without interrupt", { except: { interrupt: "a reason" } }, guestProfile],
    ["a drill", {}, profiles.real],
  ])("leave out %s", (_, changes, profile) => {
    expect(plansOf(16, { inProcess: true, ...changes }, profile).filter(isStorm)).toEqual([]);
  });

  test("have no checkpoint, few calls for each fault, and more time for the recovery", () => {
    const plans = stormsOf();
    expect(new Set(plans.map((plan) => roundsOf(plan).length))).toEqual(new Set([1]));
    expect(faultsOf(plans).length / plans.length).toBeGreaterThan(60);
    expect(plans.flatMap(callsOf).length / faultsOf(plans).length).toBeLessThan(3);
    expect(new Set(plans.map(({ phases }) => phases.progressBoundMs))).toEqual(new Set([90_000]));
  });

  test("hit each node of a store without isLeader", () => {
    const [storm = expect.fail("some plans are storms")] = stormsOf({ has: ["read", "write"] });
    const isolated = faultsOf([storm]).flatMap((it) => (it.fault === "isolate" ? it.target : []));
    expect(new Set(isolated)).toEqual(new Set(["n1", "n2", "n3"]));
  });

  test.each([2, 5])("are valid on %i nodes with the shortest and the longest failover", (nodes) => {
    const plans = [100, 60_000].flatMap((failoverMs) => stormsOf({ nodes, failoverMs, operations: ["snapshot"] }));
    expect(new Set(plans.map((plan) => checkPlan(plan).ok))).toEqual(new Set([true]));
  });
});

test.each([
  [true, 12, 1],
  [true, 12, 10_000_000],
  [false, 13, 1],
  [false, 13, 77],
])("with inProcess: %s, %i runs from seed %i have each pattern", (inProcess, runs, firstSeed) => {
  const plans = searched(runs, { inProcess, operations: ["snapshot"] }, guestProfile, firstSeed);
  const patterns = plans.flatMap(({ features = [] }) => features.filter((it) => it.startsWith("pattern/")));
  expect(new Set(patterns).size).toBe(12);
});

test.each([false, true])("with inProcess: %s, one of the first six runs is about broken connections", (inProcess) => {
  const plans = searched(6, { inProcess }, withBreaks, 1);
  expect(plans.filter(({ features }) => features?.includes("rounds/brokenConnections"))).toHaveLength(1);
});

test("one run has each kind of fault that the table allows a store of processes", () => {
  const rows = Object.values(faultTable).filter(
    ({ traits, needs }) => traits.stores && traits.kind !== "none" && needs !== "messages",
  );
  const asked = { operations: ["snapshot"], survivesDamage: ["cutFile"], limits: { silenceMs: 1_000 } } as const;
  const made = faultsOf(plansOf(9, asked, profileWith(...withBreaks.abilities, "silence")).slice(8)).map((fault) => {
    const { traits, variant } = faultTable[fault.fault];
    return variant?.when(fault) ? variant.kind : traits.kind;
  });
  expect(new Set(made)).toEqual(new Set(rows.flatMap(({ traits, variant = traits }) => [traits.kind, variant.kind])));
});

test("only a store that can have them gets late file calls and silent connections, beside the same other faults", () => {
  const able = profileWith(...guestProfile.abilities, "silence", "threadPool");
  const isOptional = (name: string): boolean => name === "lateFileCalls" || name === "silenceConnections";
  const [plain, unasked] = [plansOf(6), plansOf(6, {}, able)];
  const asked = plansOf(6, { limits: { silenceMs: 5_000 } }, able);
  expect([plain, unasked, asked].map((plans) => namesOf(plans).filter(isOptional))).toEqual([
    [],
    ["lateFileCalls"],
    ["lateFileCalls", "silenceConnections"],
  ]);
  expect(faultsOf(asked).filter(({ fault }) => fault !== "silenceConnections")).toEqual(faultsOf(unasked));
  expect(asked[0]?.phases.progressBoundMs).toBe(25_000);
});

test("long outages have few calls and a longer recovery time, and except leaves them out", () => {
  const plan = plansOf(11)[10] ?? expect.unreachable("there are more plans");
  expect(roundsOf(plan).filter(({ fromMs, untilMs }) => untilMs - fromMs > 70_000)).toHaveLength(3);
  expect(callsOf(plan).length).toBeLessThan(150);
  expect(plan.phases.progressBoundMs).toBe(90_000);
  expect(plansOf(11, { except: { longOutage: "it evicts nodes" } })[10]?.features).not.toContain("rounds/longOutages");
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

test("a clock is wrong by hours only if it may jump both ways, because the healing sets it right", () => {
  const hoursOf = (except: StoreFacts["except"] = {}): Set<number> =>
    new Set(
      faultsOf(plansOf(9, { except }).slice(8)).flatMap((it) =>
        "byMs" in it && Math.abs(it.byMs) >= 3_600_000 ? Math.sign(it.byMs) : [],
      ),
    );
  expect(hoursOf()).toEqual(new Set([1, -1]));
  for (const name of ["clockAhead", "clockBack", "clockJump", "wrongClock"])
    expect(hoursOf({ [name]: "a reason" }), name).toEqual(new Set());
});

test.each<[StoreFacts["has"], string]>([
  [["read", "write"], "v"],
  [["append", "readAll"], "i"],
])("with %j, values have letters of several bytes only after the baseline run has kept one", (has, kind) => {
  const isWide = (plan: Plan): boolean => new RegExp(`"${kind}\\d+wide`).test(JSON.stringify(plan.clients));
  const store = { has, keepsUtf8: true } as const;
  const plans = plansOf(8, store);
  expect(new Set(plans.map(isWide))).toEqual(new Set([true, false]));
  for (const plan of plans) {
    expect(checkPlan(plan)).toMatchObject({ ok: true });
    expect(fitted(plan, { ...facts, ...store })).toEqual(plan);
  }
  expect(plansOf(8, { has }).some(isWide)).toBe(false);
});
