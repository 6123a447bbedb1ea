/*
 * Branches of plans, and the search that chooses them. `test/sim/guest/branches.real.test.ts` compares their runs.
 */

import { describe, expect, test } from "vitest";
import { combined } from "../../scenarios/catalog/search/combined.ts";
import { generatePlan } from "../../scenarios/generate/generate-plan.ts";
import type { GuidedScenario } from "../../scenarios/generate/recipe.ts";
import { isRepair } from "../../scenarios/plan/faults.ts";
import { withMadeFault } from "../../scenarios/plan/interrupt-faults.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import { checkPlan } from "../../scenarios/plan/plan-format.ts";
import { BranchingSearch, type Descent, type SearchedRun } from "../../scenarios/search/branching-search.ts";
import { formOfPath, type Landmark, Landmarks } from "../../scenarios/search/landmarks.ts";
import { contractOf } from "../../scenarios/store/contract.ts";
import type { StoreFacts } from "../../scenarios/store/facts.ts";
import { storeScenario } from "../../scenarios/store/search/store-scenario.ts";
import { readLearned, writeLearned } from "../../sim/campaign/corpus-files.ts";
import { profileWith } from "../../sim/guest/world/profile.ts";
import { SimRandom } from "../../sim/random.ts";
import { temporaryFolder } from "../kit/temporary-folder.ts";

const facts: StoreFacts = {
  nodes: 3,
  ports: ["client"],
  promises: ["linearizable-writes", "durable"],
  has: ["read", "write", "compareAndSet"],
  operations: ["snapshot"],
};
const guests = profileWith("operations");
const profile = { ...guests, pace: { ...guests.pace, callsMax: 10, probesPerSecond: 1 } };
const randomOf = (seed: number) => new SimRandom(seed);
const ofStore = storeScenario(facts);
const rare: Landmark = { kind: "site", name: "rare", member: "n2", atMs: 1_234.5, site: 77 };
const common: Landmark = { kind: "site", name: "common", member: "n1", atMs: 900 };

/** After the first run, nine in ten runs are branches. */
function searchOf(scenario: GuidedScenario, inherited: readonly Descent[] = []) {
  const eager = { ...scenario, branches: { afterRuns: 1, percent: 90 } };
  return new BranchingSearch({ scenario: eager, profile, firstSeed: 1, seedStep: 1, randomOf }, inherited);
}

function runsOf(search: BranchingSearch, count: number, reach: (run: SearchedRun) => readonly Landmark[]) {
  return Array.from({ length: count }, () => {
    const run = search.next();
    search.learn(run, reach(run), false);
    return run;
  });
}

const branchesOf = (scenario: GuidedScenario, count: number) =>
  runsOf(searchOf(scenario), count, () => [rare, { ...rare, kind: "line", name: "line" }]).filter(
    ({ branches }) => branches.length > 0,
  );
const parentOf = (scenario: GuidedScenario, { seed }: Descent): Plan =>
  generatePlan(scenario, { seed, random: randomOf(seed), world: profile });
const addedBy = (scenario: GuidedScenario, run: SearchedRun) => {
  const before = new Set(parentOf(scenario, run).faults.map((planned) => JSON.stringify(planned)));
  return run.plan.faults.filter((planned) => !before.has(JSON.stringify(planned)));
};
const pastOf = ({ faults, clients, phases: _, ...rest }: Plan) => ({
  ...rest,
  faults: faults.filter(({ atMs }) => atMs < Math.floor(rare.atMs)),
  clients: clients
    .map((client) => ({ ...client, calls: client.calls.filter(({ atMs }) => atMs < rare.atMs) }))
    .filter(({ calls }) => calls.length > 0),
});

describe("the branches of a store", () => {
  const runs = branchesOf(ofStore, 80);

  test("are valid, and change nothing before their landmark", () => {
    for (const run of runs) {
      expect(checkPlan(run.plan)).toMatchObject({ ok: true });
      expect(pastOf(run.plan)).toEqual(pastOf(parentOf(ofStore, run)));
    }
  });

  test("keep the later faults and calls of their plan", () => {
    for (const run of runs) {
      const { faults, clients, phases } = parentOf(ofStore, run);
      const idsOf = (all: Plan["clients"]) =>
        all.flatMap(({ calls }) => calls.flatMap(({ id, atMs }) => (atMs < phases.safetyMs ? id : [])));
      expect(run.plan.faults).toEqual(expect.arrayContaining([...faults]));
      expect(idsOf(run.plan.clients)).toEqual(expect.arrayContaining(idsOf(clients)));
    }
  });

  test("crash, cut, pause and stall the node of the landmark, and run operations there", () => {
    const faults = runs.flatMap((run) => addedBy(ofStore, run)).map(({ fault }) => fault);
    const atNode = faults.filter((fault) => "target" in fault && fault.target === rare.member);
    expect(atNode.map(({ fault }) => fault)).toEqual(
      expect.arrayContaining(["kill", "isolate", "pause", "operation", "lagConnections"]),
    );
    expect(atNode).toContainEqual(expect.objectContaining({ fault: "stall", firstSite: 77, lastSite: 77 }));
  });

  test("have only faults that the store promises to survive", () => {
    const scenario = storeScenario({ ...facts, ...contractOf({ exceptFaults: ["kill", "pause"] }) });
    const faults = branchesOf(scenario, 40).flatMap(({ plan }) =>
      plan.faults.flatMap(({ fault }) => withMadeFault(fault)),
    );
    const names = new Set(faults.filter((fault) => !isRepair(fault)).map(({ fault }) => fault));
    expect([...names].filter((name) => ["kill", "killAll", "terminate", "pause", "stall"].includes(name))).toEqual([]);
    expect(names).toContain("isolate");
  });
});

test("a branch of etcd's search only adds faults, and never to a topic that excludes them", () => {
  const runs = branchesOf(combined, 30);
  expect(runs.flatMap((run) => addedBy(combined, run))).not.toEqual([]);
  for (const run of runs) {
    const parent = parentOf(combined, run);
    expect(run.plan).toEqual({ ...parent, faults: expect.arrayContaining([...parent.faults]) });
    expect(run.plan.features).not.toContain("faults-of/changing-members");
  }
});

describe("a branching search", () => {
  const reach = ({ seed, branches }: SearchedRun): Landmark[] => {
    const further: Landmark = { kind: "file", name: "further", member: "n3", atMs: 2_000 };
    if (branches[0]?.member === rare.member) return [common, rare, further];
    return seed < 150 ? [common, rare] : [common];
  };
  const search = searchOf(ofStore);
  const runs = runsOf(search, 40, reach);

  test("goes on from a branch that has reached further", () => {
    expect(runs.map(({ branches }) => branches.map(({ member }) => member).join())).toContain("n2,n3");
  });

  test("branches mostly at the rare landmark", () => {
    const waiting = searchOf(ofStore);
    const first = waiting.next();
    waiting.learn(first, [common, rare], false);
    for (let turn = 0; turn < 200; turn++) waiting.learn(first, [common], false);
    const members = Array.from({ length: 20 }, () => waiting.next()).flatMap(
      ({ branches }) => branches[0]?.member ?? [],
    );
    expect(members.filter((member) => member === rare.member).length).toBeGreaterThan(0.8 * members.length);
  });

  test("does not branch from a run that has failed", () => {
    const failing = searchOf(ofStore);
    failing.learn(failing.next(), [rare], true);
    expect(Array.from({ length: 5 }, () => failing.next().branches)).toEqual([[], [], [], [], []]);
  });

  test("repeats, and a later search runs what it has saved", () => {
    expect(runsOf(searchOf(ofStore), 40, reach)).toEqual(runs);
    const folder = temporaryFolder();
    writeLearned(folder, ofStore.name, search.learned);
    expect(readLearned(folder, combined.name)).toEqual([]);
    const later = runsOf(searchOf(ofStore, readLearned(folder, ofStore.name)), 12, () => []);
    const deepest = runs.find(({ branches }) => branches[0]?.member === rare.member);
    expect(later.map(({ plan }) => plan)).toContainEqual(deepest?.plan);
  });

  test("leaves out a saved branch at a node that the store no longer has", () => {
    const sole = storeScenario({ ...facts, nodes: 1 });
    const saved: Descent = { seed: 5, branches: [{ kind: "line", atMs: 500, member: "n3", seed: 1 }] };
    const plans = runsOf(searchOf(sole, [saved]), 12, () => []).map(({ plan }) => plan);
    expect(plans).toContainEqual(parentOf(sole, saved));
  });
});

test("the second and the third time at one node are landmarks of their own", () => {
  const landmarks = new Landmarks();
  for (let times = 0; times < 4; times++) landmarks.note(common);
  expect(landmarks.all.map(({ name }) => name)).toEqual(["common", "common (2)", "common (3)"]);
});

test("paths that differ in numbers or random names have one form", () => {
  const paths = ["/data/snapshots/2-41-1700000.tmp/meta.json", "/data/snapshots/xAbQ.tmp/meta.json"];
  expect(paths.map(formOfPath)).toEqual(Array(2).fill("/data/snapshots/N.tmp/meta.json"));
});
