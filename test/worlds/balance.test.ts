/*
 * A run loses no part of its scenario, and no limit of ours accuses a server.
 */

import { describe, expect, test } from "vitest";
import { generateDrill } from "../../chaos/drill/record/drill-plans.ts";
import { seededRandom } from "../../chaos/member/random.ts";
import leaderKilled from "../../scenarios/catalog/crash/leader-killed.ts";
import { namedFaultsOf } from "../../scenarios/catalog/named-faults.ts";
import type { PlannedFault } from "../../scenarios/plan/faults/faults.ts";
import { at } from "../../scenarios/plan/faults/timeline.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import { assertBalance } from "../../scenarios/run/balance.ts";
import { nodeChecks } from "../../scenarios/run/checks/table.ts";
import { atOnce } from "../../scenarios/run/work.ts";
import { type ScenarioOptions, scenario } from "../../scenarios/search/authoring/define-scenario.ts";
import { workload } from "../../scenarios/search/authoring/workload.ts";
import { fitPlan } from "../../scenarios/search/fit-plan.ts";
import type { StoreFacts } from "../../scenarios/targets/store/facts.ts";
import { remedyFor } from "../../scenarios/targets/store/limits.ts";
import { storeFitting } from "../../scenarios/targets/store/store-fitting.ts";
import { factsOfSubject } from "./store-facts.ts";
import { type Circumstances, drillInVirtualTime } from "./virtual-drill.ts";

const facts = factsOfSubject({ kind: "store", calls: ["read", "write"] });
const crash = [at(1_500).kill("n1"), at(1_600).restart("n1")];
const plain = workload({ clients: 2, operationsPerSecond: 10, keys: 2, operations: { put: 1, get: 1 } });

function fitted(options: Partial<ScenarioOptions>, store: Partial<StoreFacts> = {}, changes: Partial<Plan> = {}): Plan {
  const given = scenario({ name: "mine", workload: plain, faults: crash, durationMs: 4_000, ...options });
  const plan = { ...generateDrill(given, 1), ...changes };
  const result = fitPlan(plan, storeFitting("kv.ts", { ...facts, ...store }, seededRandom));
  if ("problem" in result) throw new Error(result.problem);
  return result;
}

const run = (plan: Plan, circumstances?: Circumstances, store: Partial<StoreFacts> = {}) =>
  drillInVirtualTime(plan, { ...facts, ...store }, [], circumstances);

describe("the balance of a run", () => {
  test.each(["kill", "restart"])("fails if the world drops the fault %s in silence", async (dropped) => {
    const plan = fitted({});
    expect((await run(plan)).verdict).toBe("holds");
    const running = run(plan, { aroundFault: ({ fault }, making) => (fault === dropped ? atOnce() : making) });
    await expect(running).rejects.toThrow(`the fault ${dropped} at`);
  });

  test("has one text for all calls that a store does not get", () => {
    const [first, second] = [{ put: 1, get: 1, compact: 1 }, { lease: 1 }].map((operations) =>
      fitted({ workload: workload({ operations }) }).leftOut?.find(({ name }) => name === "workload"),
    );
    expect(first?.reason).toMatch(/replaces the calls for which it has no function/);
    expect(second).toEqual(first);
  });

  test("lists a fault after the fault phase, and parts that the world lacks", async () => {
    const plan = fitted({});
    const contenders = { service: "lock", clients: 2 } as const;
    const { untested } = await run({ ...plan, faults: [...plan.faults, at(9_000).pause("n1")], contenders });
    expect(untested?.flatMap(({ kind, name }) => (kind === "check" ? [] : name))).toEqual(["pause", "lock-service"]);
  });

  test.each([
    [{ running: { counted: ["n1"], seen: [] } }, "a process of n1 has ended without a reason"],
    [{ untested: [] }, "the check idle has no result"],
    [{ checks: [] }, "the check durable has no result"],
  ])("fails with %j", (change, error) => {
    const checks = [{ name: "durable", verdict: "holds", detail: "", violations: [], judged: 1 }] as const;
    const plan = { ...fitted({}), checks: ["durable"], requires: [] };
    const untested = nodeChecks.map(({ name }) => ({ kind: "check" as const, name, reason: "" }));
    const accounts = { plan, checks, untested, openFaults: [], running: { counted: [], seen: [] } };
    assertBalance(accounts);
    expect(() => assertBalance({ ...accounts, ...change })).toThrow(error);
  });
});

describe("a plan that is fitted to a store", () => {
  test.each<[string, Partial<ScenarioOptions>, Partial<StoreFacts>, RegExp]>([
    [
      "damageDisk",
      { faults: [...crash, at(9).damageDisk("n1", { how: "cutFile" })] },
      {},
      /add "cutFile" to survivesDamage/,
    ],
    ["shutDown", { faults: [at(9).shutDown("n1", { withinMs: 50 })] }, {}, /add limits.stopMs/],
    [
      "powerLoss",
      { faults: [at(9).powerLoss("n1")] },
      { except: { powerLoss: "a reason" } },
      /powerLoss false in place of true/,
    ],
    [
      "shutDown",
      { faults: [at(9).shutDown("n1", { withinMs: 50 })] },
      { limits: { stopMs: 900 } },
      /900 in place of 50; lower limits.stopMs/,
    ],
    ["kill", { faults: [at(9).kill("leader")] }, { nodes: 3 }, /in place of "leader"; add isLeader/],
    ["kill", { faults: [at(9).kill("n1"), at(9).kill("n3")] }, {}, /target "n1" in place of "n3"/],
    ["slowFile", { faults: [at(9).slowFile("n1", { byMs: 5, file: "log" })] }, {}, /file "any" in place of "log"/],
    ["workload", { workload: workload({ operations: { lease: 1 } }) }, {}, /has no function/],
    ["cluster.voters", { cluster: { voters: 5 } }, {}, /its own number of nodes/],
    ["--debug", { cluster: { voters: 1, flags: ["--debug"] } }, {}, /takes no flags/],
    ["snapshotInstalled", { meets: ["snapshotInstalled"] }, {}, /does not show/],
  ])("lists what it has lost of %s", (name, options, store, reason) => {
    expect(fitted(options, store).leftOut).toMatchObject([{ name, reason: expect.stringMatching(reason) }]);
  });

  test.each<[PlannedFault[], Partial<StoreFacts>, RegExp]>([
    [[...crash, at(9).damageDisk("n1", { how: "cutFile" })], {}, /fault damageDisk: .*add "cutFile" to survivesDamage/],
    [[at(9).powerLoss("n1")], { except: { powerLoss: "a reason" } }, /fault powerLoss: .* so plan a kill/],
    [[at(9).kill("leader")], { nodes: 3 }, /in place of "leader"; add isLeader, or name a node/],
    [[at(9).kill("n3")], {}, /target "n1" in place of "n3"/],
  ])("is refused if its user has written %j, which it would lose", (faults, store, reason) => {
    expect(() => fitted({ faults }, store, { isWritten: true })).toThrow(reason);
  });

  test("needs isLeader if its scenario is about a change of the leader", () => {
    const plan = generateDrill({ ...leaderKilled, workload: plain }, 1);
    const fittedTo = (store: Partial<StoreFacts>) =>
      fitPlan(plan, storeFitting("kv.ts", { ...facts, ...store }, seededRandom), namedFaultsOf(leaderKilled));
    expect(fittedTo({ nodes: 3 })).toEqual({
      problem: expect.stringContaining("add isLeader, or run rolling-restart"),
    });
    expect(fittedTo({ nodes: 3, has: [...facts.has, "isLeader"] })).toMatchObject({ faults: plan.faults });
    expect(fittedTo({ nodes: 1 })).not.toHaveProperty("problem");
  });

  test("keeps a written fault whose nodes are random, or whose files are widened", () => {
    const faults = [{ ...at(9).kill("leader"), isRandom: true }, at(9).slowFile("n1", { byMs: 5, file: "log" })];
    expect(fitted({}, { nodes: 3 }, { faults, isWritten: true }).faults).toHaveLength(2);
  });

  test("lists the settings that its user has chosen, and nothing else", () => {
    const cluster = { voters: 1, config: { electionTicks: 7 } };
    expect(fitted({ cluster, faults: [at(9).kill("leader")] }).leftOut).toBeUndefined();
    expect(fitted({ cluster }, {}, { ownSettings: ["cluster.config"] }).leftOut).toMatchObject([
      { name: "cluster.config" },
    ]);
  });

  test("is refused if it names an operation that the file lacks", () => {
    const faults = [...crash, at(9).operation("n1", "snapshots")];
    expect(() => fitted({ faults }, { operations: ["snapshot"] })).toThrow(/"snapshots", which kv.ts lacks.*snapshot/);
    expect(() => fitted({ faults })).toThrow("add it to operations");
  });
});

describe("a slow server", () => {
  const progressOf = async (circumstances: Circumstances, store: Partial<StoreFacts>) => {
    const plan = fitted({}, store);
    const clients = plan.clients.map((client) => ({ ...client, timeoutMs: 400 }));
    const { checks } = await run({ ...plan, clients }, circumstances, store);
    return checks.filter(({ name }) => name === "progress" || name === "final-reads");
  };

  test.each<[Circumstances, Partial<StoreFacts>]>([
    [{ answerMs: 1_200 }, {}],
    [{ answerMs: 6_000 }, { limits: { callMs: 7_000 } }],
    [{ startMs: 50_000 }, { limits: { startMs: 60_000 } }],
  ])(
    "with %j makes progress if its file has %j, whatever the limits of the clients are",
    async (circumstances, store) => {
      expect(await progressOf(circumstances, store)).toMatchObject([{ verdict: "holds" }, { verdict: "holds" }]);
    },
  );

  test.each([
    [{ answerMs: 6_000 }, "callMs (now 2000) in flawed.ts"],
    [{ startMs: 50_000 }, "raise limits.startMs (now 8000) in flawed.ts"],
  ])("with %j is told which limit it can raise", async (circumstances, advice) => {
    const detail = expect.stringContaining(advice);
    expect(await progressOf(circumstances, {})).toMatchObject([0, 1].map(() => ({ verdict: "violated", detail })));
  });

  test("gets no such advice if it has worked since its restart, and refuses calls at once", async () => {
    const { history } = await run(fitted({}));
    const refusal = { rule: "final-reads", text: "", calls: [], watches: [], member: "n1", isLate: true } as const;
    expect(history).toContainEqual(expect.objectContaining({ fault: "restart", result: "done" }));
    expect(remedyFor(refusal, history, { store: facts, file: "kv.ts" })).toBeUndefined();
  });
});
