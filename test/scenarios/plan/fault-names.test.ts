/*
 * The names with which users select and exclude faults.
 */

import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { readPlanFile } from "../../../reports/files/plan-file.ts";
import { readTestFolder } from "../../../reports/load/test-folder.ts";
import { countedKindOf } from "../../../scenarios/plan/faults/counted-faults.ts";
import { faultNameShape, nodesMenu } from "../../../scenarios/plan/faults/fault-names.ts";
import { withMadeFault } from "../../../scenarios/plan/faults/interrupt-faults.ts";
import { folderIn, type Plan } from "../../../scenarios/plan/plan.ts";
import { checkPlan, serialisePlan } from "../../../scenarios/plan/plan-format.ts";
import { profiles } from "../../../scenarios/plan/profile.ts";
import { type FaultKind, faults, scenario } from "../../../scenarios/search/authoring/index.ts";
import { classMenu } from "../../../scenarios/search/generate/fault-classes.ts";
import { generatePlan } from "../../../scenarios/search/generate/generate-plan.ts";
import { isMemberFault, type ProgramFault } from "../../../scenarios/targets/client/faults.ts";
import { programMenu } from "../../../scenarios/targets/client/seeds/program-faults.ts";
import { faultsOf, planOf } from "../../../scenarios/targets/client/seeds/seed-plans.ts";
import { exceptedGapsOf, folderMenu, isExcepted } from "../../../scenarios/targets/folder/except.ts";
import { roundsPlanOf, roundsScenarioOf } from "../../../scenarios/targets/folder/search/rounds.ts";
import { contractFields, exceptionsOf, storeMenu } from "../../../scenarios/targets/store/contract.ts";
import { kindsOfCores, kindsOfMessages } from "../../../scenarios/targets/store/core.ts";
import type { StoreFacts } from "../../../scenarios/targets/store/facts.ts";
import { possibilitiesOfStore } from "../../../scenarios/targets/store/search/repertoire.ts";
import { storeScenario } from "../../../scenarios/targets/store/search/store-scenario.ts";
import { planOnStore } from "../../../scenarios/targets/store/store-plan.ts";
import { SimRandom } from "../../../sim/machine/random.ts";
import { whyUnsimulated } from "../../../sim/scopes/cluster/machines.ts";
import { assertPlan } from "../../../sim/targets/client/fault-shapes.ts";
import { settingsOf } from "../../../sim/targets/client/options.ts";
import { faultPlan, planMenu } from "../../../sim/targets/client/properties/fault-plan.ts";
import { profileWith } from "../../../sim/world/profile.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { folderWith } from "../../sim/targets/folder/scripts.ts";

const seeds = (count: number): number[] => Array.from({ length: count }, (_, seed) => seed + 1);

const kindsIn = (plans: readonly Pick<Plan, "faults">[]): string[] => [
  ...new Set(
    plans.flatMap((plan) =>
      plan.faults.flatMap(({ fault }) => withMadeFault(fault).flatMap((it) => countedKindOf(it) ?? [])),
    ),
  ),
];

function kindsOfProgram(planned: readonly ProgramFault[]): string[] {
  const kinds = planned.flatMap(({ fault }) => {
    if (isMemberFault(fault)) return countedKindOf(fault) ?? [];
    if (fault.fault === "moveClock") return fault.byMs < 0 ? "clockBack" : "clockAhead";
    return fault.fault === "loseReply" ? "lostReply" : fault.fault;
  });
  return [...new Set(kinds)];
}

describe("a kind selects valid faults of only that kind", () => {
  test.each(classMenu.kinds)("faults() with %s", (kind) => {
    const light = {
      ...scenario({ name: "a", faults: [faults([kind])] }),
      workload: () => ({ clients: [], watches: [] }),
    };
    const plans = seeds(4).map((seed) =>
      generatePlan(light, { seed, random: new SimRandom(seed), world: profiles.sim }),
    );
    expect(kindsIn(plans)).toEqual([kind]);
    for (const plan of plans) expect(checkPlan(plan)).toMatchObject({ ok: true });
  });

  test.each(programMenu.kinds)("simulate with %s", (kind) => {
    const settings = settingsOf({ faults: [kind], faultsForMs: 20_000 });
    const plans = seeds(4).map((seed) => faultsOf(settings, seed));
    expect(kindsOfProgram(plans.flat())).toEqual([kind]);
    expect(plans.flat().filter(({ fault }) => !isMemberFault(fault) || !whyUnsimulated(fault.fault))).not.toEqual([]);
    for (const planned of plans) assertPlan(planOf(settings, 1, []), planned, kind);
  });

  test.each(planMenu.kinds)("faultPlan with %s", async (kind) => {
    const plans = await fc.sample(faultPlan({ kinds: [kind], durationMs: 10 }), { seed: 1, numRuns: 10 });
    expect(kindsOfProgram(plans.flat())).toEqual([kind]);
    expect(plans.flat().filter(({ atMs, forMs = 0 }) => atMs >= 10 || atMs + forMs > 10)).toEqual([]);
    for (const planned of plans) assertPlan(planOf(settingsOf({}), 1, []), planned, kind);
  });
});

test("the clock of a member jumps only in a plan without clients, because that would end a correct program's leases", async () => {
  const namesIn = (plans: readonly (readonly ProgramFault[])[]) => [
    ...new Set(plans.flat().map(({ fault }) => fault.fault)),
  ];
  const sampled = (clients: boolean) =>
    fc.sample(faultPlan({ kinds: ["clockAhead"], clients }), { seed: 1, numRuns: 5 });
  expect(namesIn([faultsOf(settingsOf({ faults: ["clockAhead", "clockBack"] }), 1), ...(await sampled(true))])).toEqual(
    ["moveClock"],
  );
  expect(namesIn(await sampled(false))).toEqual(["clockJump"]);
});

describe("each name in the result of a store works in its except", () => {
  const world = profileWith("diskDamage", "operations", "clients", "silence", "threadPool", "breaks", "connections");
  const facts: StoreFacts = {
    ...{ nodes: 3, ports: ["client"], promises: ["durable"], has: ["read", "write", "isLeader"] },
    ...{ operations: ["snapshot"], survivesDamage: ["cutFile"], limits: { stopMs: 1_000, silenceMs: 1_000 } },
  };
  /** Seed 8 has each kind of fault. */
  function kindsOfSearch(store: StoreFacts, seeds = [1, 2, 3, 8], profile = world): string[] {
    const plans = seeds.map((seed) => {
      const random = new SimRandom(seed);
      const plan = planOnStore(generatePlan(storeScenario(store), { seed, random, world: profile }), store, (it) =>
        random.fork(it),
      );
      return "problem" in plan ? expect.unreachable(plan.problem) : plan;
    });
    return kindsIn(plans);
  }

  test("the menu has exactly the kinds of a search", () => {
    expect(new Set(storeMenu.kinds)).toEqual(new Set([...kindsOfSearch(facts), "longOutage", ...kindsOfMessages]));
  });

  test("the search of a core has exactly its kinds, and lacks each one in its except", () => {
    const seeds = Array.from({ length: 40 }, (_, seed) => seed);
    const ofCore = { ...world, abilities: new Set([...world.abilities, "messages" as const]) };
    const kindsWith = (except: Record<string, string>) =>
      kindsOfSearch({ ...facts, isCore: true, survivesDamage: [], except }, seeds, ofCore);
    expect(new Set(kindsWith({}))).toEqual(new Set(kindsOfCores));
    for (const kind of kindsOfMessages) expect(kindsWith({ [kind]: "a reason" })).not.toContain(kind);
  });

  test("the links of a core lose and repeat nothing if it excludes those kinds", () => {
    const law = { minDelayMs: 0, maxDelayMs: 5, lossPpm: 300_000, duplicatePpm: 1_000, reorderPpm: 0 };
    const core: StoreFacts = {
      ...facts,
      isCore: true,
      except: { lostMessage: "a reason", repeatedMessage: "a reason" },
    };
    const random = new SimRandom(1);
    const plan = generatePlan(storeScenario(core), { seed: 1, random, world });
    const faults = [{ atMs: 1, fault: { fault: "linkLaw", law } }] as const;
    expect(planOnStore({ ...plan, faults }, core, (it) => random.fork(it))).toMatchObject({
      faults: [{ fault: { law: { maxDelayMs: 5, lossPpm: 0, duplicatePpm: 0 } } }],
    });
  });

  test.each(storeMenu.kinds)("%s", (kind) => {
    // The warning of the next test asks for the second name.
    const except = { [kind]: "a reason", ...(kind === "shutDown" && { terminate: "a reason" }) };
    expect(contractFields["except"]?.(except, "except")).toBeUndefined();
    expect(kindsOfSearch({ ...facts, except })).not.toContain(kind);
    expect(possibilitiesOfStore({ ...facts, except }, world).faults).not.toContain(kind);
    expect(exceptionsOf({ except }).filter(({ isWarning }) => isWarning)).toEqual([]);
  });

  test.each([
    ["shutDown", /still get SIGTERM; add terminate/],
    ["failSync", /syncs still fail; write failedSync/],
  ])("the name %s says what it leaves", (name, reason) => {
    expect(exceptionsOf({ except: { [name]: "a reason" } }).find(({ isWarning }) => isWarning)?.reason).toMatch(reason);
  });
});

describe("each name in the result of a folder works in its except", () => {
  const world = profileWith("connections");
  const files = { singleton_driver_a: "true", eventually_b: "true", Procfile: "a: x\nb: x\npauses: x" };
  function kindsOfSearch(except: string): string[] {
    const folder = readTestFolder(`${folderWith(files)}:except=${except}`);
    const plans = [1, 2, 8].map((seed) => roundsPlanOf(folder, { seed, random: new SimRandom(seed), world }));
    return [...kindsIn(plans), ...roundsScenarioOf(folder).possibilitiesIn(world).faults];
  }

  test("the menu has the kinds of a search, and the failed reads of a crash test", () => {
    expect(new Set(folderMenu.kinds)).toEqual(new Set([...kindsOfSearch(""), "failedRead"]));
  });

  test.each(folderMenu.kinds)("%s", (kind) => {
    expect(kindsOfSearch(kind)).not.toContain(kind);
    const folder = readTestFolder(`${folderWith(files)}:except=a.${kind}`);
    expect(["a", "b"].map((node) => isExcepted(folder, kind, node))).toEqual([true, false]);
  });

  test.each([
    ["partition", "partition cutOneWay peerPartition lostReply lateRequest"],
    ["a.kill+failedSync", "a.kill failedSync a.shutDown"],
    ["stall", "stall pause"],
    ["plainKill+recovery", "kill recovery"],
  ])("the result lists the kinds that %s leaves out", (except, names) => {
    const gaps = exceptedGapsOf(readTestFolder(`${folderWith(files)}:except=${except}`), true);
    expect(gaps.map(({ name }) => name)).toEqual(names.split(" "));
  });

  test("the result of a crash test says that failedWrite includes failed reads", () => {
    const names = exceptedGapsOf({ except: ["failedWrite", "kill"] }, false).map(({ name }) => name);
    expect(names).toEqual(["failedWrite", "kill", "failedRead"]);
  });

  const stored = "partitions+a.failFile+pauses";
  const upgraded = "partition+a.failedWrite+a.failedSync+pauses";

  test("a kept folder with the spellings of 0.6.0 opens, and a service keeps its name", () => {
    expect(readTestFolder(folderWith({ ...files, ".env": `except=${stored}` })).except).toEqual(upgraded.split("+"));
  });

  test("a plan with those spellings opens, but the command line does not take them", () => {
    const path = folderWith(files);
    const plan = roundsPlanOf(readTestFolder(path), { seed: 1, random: new SimRandom(1), world });
    const folder = { target: `${path}:except=${stored},A=b`, hash: "0" };
    const read = readPlanFile(
      temporaryFolder({ "plan.json": serialisePlan({ ...plan, target: { ...folderIn(plan), folder } }) }),
    );
    expect(read.plan).toMatchObject({ target: { folder: { target: `${path}:except=${upgraded},A=b` } } });
    expect(() => readTestFolder(folder.target)).toThrow('"partitions" is no kind of fault; write partition');
  });
});

test.each([
  [classMenu, "membership", /each change depends on the earlier ones, so plan it at a fixed time/],
  [classMenu, "lateRequest", /only the services of a test folder/],
  [classMenu, "isolate", /is no kind of fault; write partition$/],
  [programMenu, "failedsync", /did you mean failedSync/],
  [storeMenu, "lostDisk", /needs etcd's API/],
  [folderMenu, "crashes", /write kill or powerLoss$/],
  [nodesMenu, "kill", /allow only adds risky faults/],
  [planMenu, "stall", /simulated core lacks it/],
  [folderMenu, "failSync", /write failedSync$/],
  [nodesMenu, "fullDisk", /never makes it on your own nodes; write one of powerLoss, lostDisk/],
])("a name that does not apply gets a reason (%#)", (menu, name, message) => {
  const issue = faultNameShape(menu)(name, "place");
  expect(`${issue?.problem}; ${issue?.remedy}`).toMatch(message);
});

test("stale snapshots are refused where they could lose data by design", () => {
  const two = scenario({ name: "a", cluster: { voters: 2 }, faults: [faults(["lostDisk" satisfies FaultKind])] });
  expect(() => generatePlan(two, { seed: 1, random: new SimRandom(1), world: profiles.sim })).toThrow(/3 or more/);
  expect(() => settingsOf({ faults: ["lostDisk"], members: 2 })).toThrow(/3 or more/);
  expect(() => settingsOf({ faults: ["lostDisk"], target: "etcd" })).toThrow(/does not promise/);
});
