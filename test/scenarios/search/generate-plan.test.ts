import { describe, expect, test } from "vitest";
import { checkMemberConfig, defaultMemberConfig, memberConfigFields } from "../../../core/index.ts";
import { scenarioNamed, scenarios } from "../../../scenarios/catalog/index.ts";
import { type Operation, statusTopics } from "../../../scenarios/history/history.ts";
import { faultNames } from "../../../scenarios/plan/faults/faults.ts";
import { at } from "../../../scenarios/plan/faults/timeline.ts";
import type { Plan, PlannedKvOperation, PlannedOperation } from "../../../scenarios/plan/plan.ts";
import { checkPlan, serialisePlan } from "../../../scenarios/plan/plan-format.ts";
import type { Scenario, World } from "../../../scenarios/plan/scenario.ts";
import { generatePlan } from "../../../scenarios/search/generate/generate-plan.ts";
import { SimRandom } from "../../../sim/machine/random.ts";
import { repetitions } from "../../kit/repetitions.ts";

const planOf = (scenario: Scenario, seed: number, world: World = "sim"): Plan =>
  generatePlan(scenario, { seed, random: new SimRandom(seed), world });

/** Generating the calls takes most of the time, and no other part of a plan depends on them. */
const withoutClients = (scenario: Scenario): Scenario => ({
  ...scenario,
  shortRun: undefined,
  workload: () => ({ clients: [], watches: [] }),
});

const steady: Scenario = { ...(scenarioNamed("steady") as Scenario), shortRun: undefined };

describe.each(scenarios.map((scenario) => [scenario.name, scenario] as const))("%s", (_, scenario) => {
  test("the same seed gives the same plan, another seed another one", () => {
    const text = serialisePlan(planOf(scenario, 7));
    expect(serialisePlan(planOf(scenario, 7))).toBe(text);
    expect(serialisePlan(planOf(scenario, 8))).not.toBe(text);
  });

  test("the reader accepts every generated plan, in each world of the scenario", () => {
    for (const world of scenario.worlds) {
      for (let seed = 1; seed <= repetitions({ short: 1, full: 6 }); seed++) {
        const plan = planOf(scenario, seed, world);
        expect(checkPlan(plan)).toMatchObject({ ok: true });
        for (const member of plan.members) {
          expect(checkMemberConfig({ ...defaultMemberConfig, ...member.config })).toBeUndefined();
        }
      }
    }
  });

  test("faults are in the safety phase and sorted by time", () => {
    for (let seed = 1; seed <= 10; seed++) {
      const { faults, phases } = planOf(withoutClients(scenario), seed);
      for (const fault of faults) expect(fault.atMs).toBeLessThan(phases.safetyMs);
      expect(faults.map((fault) => fault.atMs)).toEqual(faults.map((fault) => fault.atMs).toSorted((a, b) => a - b));
    }
  });

  test("a scenario that lacks a world says why, and its description is a sentence", () => {
    expect(scenario.worldsWhy === undefined).toBe(scenario.worlds.length === 2);
    expect(scenario.why).toMatch(/^[A-Z].*\.$/);
    expect(scenario.name).toMatch(/^[a-z]+(-[a-z]+)*$/);
  });
});

test("the names of scenarios are unique and sorted", () => {
  const names = scenarios.map((scenario) => scenario.name);
  expect(names).toEqual([...new Set(names)].toSorted((a, b) => (a < b ? -1 : 1)));
});

test("every scenario except steady has faults", () => {
  for (const scenario of scenarios) {
    let faults = 0;
    for (let seed = 1; seed <= 5; seed++) faults += planOf(withoutClients(scenario), seed).faults.length;
    expect([scenario.name, faults > 0]).toEqual([scenario.name, scenario.name !== "steady"]);
  }
});

test("other faults do not change the generated clients, members and links", () => {
  const plain = planOf(steady, 3);
  const broken = planOf({ ...steady, faults: [at(2_000).isolate("leader")] }, 3);
  expect(broken.faults).toHaveLength(1);
  expect({ ...broken, faults: [] }).toEqual(plain);
});

test("removing one call or one fault does not change the text of any other part", () => {
  const plan = planOf(scenarioNamed("leader-killed") as Scenario, 5);
  const [client, ...others] = plan.clients;
  if (client === undefined) throw new Error("no client");
  const smaller: Plan = {
    ...plan,
    faults: plan.faults.slice(1),
    clients: [{ ...client, calls: client.calls.toSpliced(10, 1) }, ...others],
  };
  expect(checkPlan(smaller).ok).toBe(true);
  const before = serialisePlan(plan).split("\n");
  const after = serialisePlan(smaller).split("\n");
  expect(after.length).toBeLessThan(before.length);
  const known = new Set(before);
  expect(after.filter((line) => !known.has(line))).toEqual([]);
});

// ---- what a scenario of everything holds ------------------------------------------------------------------------

describe("over some seeds mixed-everything", () => {
  const plans = Array.from({ length: 300 }, (_none, seed) =>
    planOf(scenarioNamed("mixed-everything") as Scenario, seed + 1),
  );

  test("generates plans that the reader accepts", () => {
    for (const plan of plans) expect(checkPlan(plan)).toMatchObject({ ok: true });
  });

  test("contains every fault except those that would leave nothing to check", () => {
    const made = new Set(plans.flatMap(({ faults }) => faults.map(({ fault }) => fault.fault as string)));
    // Healing only a quorum belongs to the end of a run and is not a planned fault.
    const never = ["flipValue", "terminate", "shutDown", "slowFile", "failFile", "slowLinks", "failpoint", "healCore"];
    const ofOtherWorlds = [
      "silenceConnections",
      "delayLink",
      "lagConnections",
      "lateFileCalls",
      "wrongClock",
      "dropReply",
      "delayRequest",
      "breakConnection",
      "failRead",
      "stall",
      "damageDisk",
      "dropClient",
      "loseMessage",
      "delayMessage",
      "repeatMessage",
      "operation",
    ];
    expect(new Set(faultNames.filter((name) => !made.has(name)))).toEqual(new Set([...never, ...ofOtherWorlds]));
  });

  test("contains every kind of operation and every status query", () => {
    const operations = plans.flatMap(({ clients }) =>
      clients.flatMap(({ calls }) => calls.map((call) => call.operation)),
    );
    expect([...new Set(operations.map(({ op }) => op))].sort()).toEqual([
      "auth",
      "compact",
      "deleteRange",
      "hashKv",
      "leaseGrant",
      "leaseKeepAlive",
      "leaseRevoke",
      "leaseTimeToLive",
      "login",
      "look",
      "put",
      "range",
      "txn",
    ]);
    const looks = new Set(operations.flatMap((operation) => (operation.op === "look" ? [operation.at] : [])));
    expect([...looks].sort()).toEqual([...statusTopics].sort());
    const compares = operations.flatMap((operation) => (operation.op === "txn" ? operation.compares : []));
    const kinds = new Set(compares.map(({ target, result }) => `${target} ${result}`));
    expect(kinds.size).toBe(5 * 4);
    expect(operations.some((operation) => operation.op === "compact" && operation.physical === true)).toBe(true);
    expect(plans.some(({ clients }) => clients.some(({ requireLeader }) => requireLeader === true))).toBe(true);
    expect(plans.some(({ watches }) => watches.some(({ cancelAfterMs }) => cancelAfterMs !== undefined))).toBe(true);
    const readers = operations.filter(
      (operation) => operation.op === "txn" && operation.success.every(({ op }) => op === "range"),
    );
    expect(readers.length).toBeGreaterThan(0);
  });

  test("starts no member without data if it would receive a long log with one entry a round trip", () => {
    const many = Array.from({ length: 600 }, (_none, seed) =>
      planOf(withoutClients(scenarioNamed("mixed-everything") as Scenario), seed + 1),
    );
    const slow = many.filter(({ members: [first], phases }) => {
      const config = { ...defaultMemberConfig, ...first?.config };
      const isDefault = config.snapshotEntries === defaultMemberConfig.snapshotEntries;
      const oneByOne = config.appendBytesMax === 0 && config.appendsInFlightMax === 1;
      return oneByOne && isDefault && phases.safetyMs === 55_000;
    });
    const emptying = ["wipeDisk", "restoreDisk", "rollBackDisk", "damageLog", "addMember", "changeMembers"];
    const fresh = (plans: readonly Plan[]) =>
      plans.filter(({ faults }) => faults.some(({ fault }) => emptying.includes(fault.fault))).length;
    expect(slow.length).toBeGreaterThan(0);
    expect(fresh(slow)).toBe(0);
    expect(fresh(many)).toBeGreaterThan(100);
  });

  test("changes every setting of a member except those that need another world or a longer run", () => {
    const varied = new Set(plans.flatMap(({ members }) => members.flatMap(({ config }) => Object.keys(config))));
    expect(
      Object.keys(memberConfigFields)
        .filter((field) => !varied.has(field))
        .sort(),
    ).toEqual([
      // The clients of a plan need their answers. The store scope sets it.
      "answerBytesMax",
      // Makes every restart wait for more than a quorum. disk-rolled-back and the raft scope set it.
      "distrustDisk",
      // Needs clocks that differ by exactly the allowance.
      "leaseAllowanceTicks",
      // Limits that no client of a plan reaches: a lease without end, a thousand requests on a stream.
      "leaseTtlMaxSeconds",
      // Tokens are signed by the world, which has no keys here.
      "simpleTokens",
      "streamRequestsMax",
      // The small scopes set it.
      "thresholdMax",
      "watchesMax",
      "watchesPerStreamMax",
    ]);
  });
});

// ---- what a standard workload holds ----------------------------------------------------------------------------

function kvOperationsOf(operation: PlannedOperation): PlannedKvOperation[] {
  switch (operation.op) {
    case "txn":
      return [operation, ...[...operation.success, ...operation.failure].flatMap(kvOperationsOf)];
    case "range":
    case "put":
    case "deleteRange":
      return [operation];
    default:
      return [];
  }
}

test("no value is written twice and no lease is granted twice in a plan", () => {
  for (const scenario of scenarios) {
    const plan = planOf(scenario, 11);
    const operations = plan.clients.flatMap((client) => client.calls.map((call) => call.operation));
    const values = operations.flatMap(kvOperationsOf).flatMap((inner) => (inner.op === "put" ? [inner.value] : []));
    expect(new Set(values).size).toBe(values.length);
    const leases = operations.flatMap((operation) => (operation.op === "leaseGrant" ? [operation.lease] : []));
    expect(new Set(leases).size).toBe(leases.length);
  }
});

test("no transaction writes a key twice in one branch, because etcd would refuse it", () => {
  const written = (branch: readonly PlannedKvOperation[]): string[] =>
    branch.flatMap((inner) => {
      if (inner.op === "put" || inner.op === "deleteRange") return [inner.key];
      return inner.op === "txn" ? [...written(inner.success), ...written(inner.failure)] : [];
    });
  for (let seed = 1; seed <= 10; seed++) {
    for (const client of planOf(steady, seed).clients) {
      for (const { operation } of client.calls) {
        if (operation.op !== "txn") continue;
        for (const keys of [written(operation.success), written(operation.failure)]) {
          expect(new Set(keys).size).toBe(keys.length);
        }
      }
    }
  }
});

test("over some seeds the standard workload contains every kind of operation, at 100 operations a second", () => {
  const seen = new Map<string, number>();
  const count = (name: string): void => void seen.set(name, (seen.get(name) ?? 0) + 1);
  let calls = 0;
  for (let seed = 1; seed <= 10; seed++) {
    const plan = planOf(steady, seed);
    for (const client of plan.clients) {
      for (const { operation, atMs } of client.calls) {
        if (atMs < plan.phases.safetyMs) calls += 1;
        count(operation.op);
        for (const inner of kvOperationsOf(operation)) {
          if (inner.op !== "range") continue;
          if ("revisionBack" in inner) count("old");
          if (inner.serializable === true) count("serializable");
          if (inner.rangeEnd !== undefined) count("many keys");
        }
      }
    }
  }
  const kinds: (Operation["op"] | "old" | "serializable" | "many keys")[] = [
    "range",
    "put",
    "deleteRange",
    "txn",
    "compact",
    "leaseGrant",
    "leaseRevoke",
    "leaseKeepAlive",
    "leaseTimeToLive",
    "old",
    "serializable",
    "many keys",
  ];
  for (const kind of kinds) expect([kind, (seen.get(kind) ?? 0) > 5]).toEqual([kind, true]);
  expect(calls / 10 / 55).toBeGreaterThan(85);
  expect(calls / 10 / 55).toBeLessThan(115);
});

test("each member has a watcher of all keys from the first revision", () => {
  const plan = planOf(steady, 4);
  const everything = plan.watches.filter((watch) => watch.key === "\0" && watch.startRevision === 1);
  expect(everything.map((watch) => watch.home)).toEqual([0, 1, 2]);
});

test("some seeds heal only a quorum first, others heal all members", () => {
  const cores = Array.from({ length: 20 }, (_, seed) => planOf(steady, seed + 1).phases.core?.length ?? 3);
  expect(new Set(cores)).toEqual(new Set([2, 3]));
});

test("while one member loses state, the others keep running", () => {
  for (let seed = 1; seed <= 50; seed++) {
    for (const world of ["sim", "real"] as const) {
      const { faults } = planOf(scenarioNamed("stale-snapshot-restored") as Scenario, seed, world);
      const kinds = faults.map(({ fault }) => fault.fault);
      expect(kinds.slice(0, 3)).toEqual(["copyDisk", "restoreDisk", "restart"]);
      expect(kinds.slice(3).every((kind) => kind === "healCore" || kind === "healAll")).toBe(true);
      const [copy, restore, restart] = faults;
      expect(restore?.atMs).toBeGreaterThan((copy?.atMs ?? 0) + 1_000);
      expect(restart?.atMs).toBeGreaterThanOrEqual(restore?.atMs ?? 0);
    }
  }
});
