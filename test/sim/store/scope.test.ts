/*
 * The store scope on the unchanged core: runs repeat, plans are valid, and no plan raises a false alarm.
 */
import { expect, test } from "vitest";
import { checkPlan } from "../../../scenarios/plan/plan-format.ts";
import { listOf } from "../../../scenarios/shape.ts";
import { runPlan } from "../../../sim/cluster/runner.ts";
import { SimRandom } from "../../../sim/random.ts";
import { runSeed, runSteps } from "../../../sim/steps/run-steps.ts";
import type { StepOperation, StoreStep } from "../../../sim/store/plan.ts";
import { storeScope } from "../../../sim/store/scope.ts";
import { all, call, enableAuthentication, planOf, put } from "./store-kit.ts";

const seeds = (count: number): number[] => Array.from({ length: count }, (_none, position) => position + 1);
const txn = (...success: Extract<StepOperation, { op: "txn" }>["success"]): StepOperation => ({
  op: "txn",
  compares: [],
  success,
  failure: [],
});

test("the plan of a seed is valid JSON, and repeats the run while it is traced", () => {
  for (const seed of seeds(25)) {
    const run = runSeed(storeScope, seed);
    const plan: typeof run.plan = JSON.parse(JSON.stringify(run.plan));
    expect(run.broken, `seed ${seed}`).toBeUndefined();
    expect(
      storeScope.setupShape(plan.setup, "setup") ?? listOf(storeScope.stepShape)(plan.steps, "steps"),
    ).toBeUndefined();
    expect(runSteps(storeScope, plan, { trace: () => {} })).toEqual(run);
  }
});

test("a varied run breaks no rule, and neither does a part of its steps", () => {
  for (const seed of seeds(40)) {
    const { plan, broken } = runSeed(storeScope, 100 + seed, { variations: [{ at: 10, seed }] });
    const random = new SimRandom(seed);
    const part = { ...plan, steps: plan.steps.filter(() => random.below(4) > 0) };
    expect(broken ?? runSteps(storeScope, part).broken, `seed ${seed}`).toBeUndefined();
  }
});

test("the trace shows entries, answers and events", () => {
  const lines: string[] = [];
  runSteps(storeScope, planOf([{ step: "watch", member: "n1", stream: 1, key: "a" }, call(put("a"))]), {
    trace: (line) => lines.push(line),
  });
  expect(lines.slice(3, 8)).toEqual([
    "n1 starts the lease timers",
    "n1 sends to watch 0 of stream 1: created at revision 1",
    'n1 applies entry 2, {op: "put", key: "a", value: "v"}: revision 2',
    'n1 answers {revision: 2, answer: {op: "put"}}',
    'n1 sends to watch 0 of stream 1: [{type: "put", kv: {key: "a", value: "v", createRevision: 2, modRevision: 2, version: 1, lease: "0"}}]',
  ]);
});

test.each([
  [{ step: "crash", member: "n3" }, "step.member"],
  [{ step: "tick", ms: 0 }, "step.ms"],
  [call({ op: "leaseRevoke", lease: "x" }), "step.operation.lease"],
  [call(txn({ ...put("a"), lease: "01" })), "step.operation.success[0].lease"],
])("the invalid step %j is refused at %s", (step, place) => {
  expect(storeScope.stepShape(step, "step")?.place).toBe(place);
});

test("a cluster that is restored during a membership change has no outgoing voters", () => {
  const changes = [
    { change: "add", id: 3 },
    { change: "remove", id: 1 },
  ] as const;
  const plan = planOf([call({ op: "changeMembers", changes }), { step: "restore", member: "n1" }]);
  expect(runSteps(storeScope, plan).broken).toBeUndefined();
});

test("reads that wait for a place begin, also when those before them need only one slice", () => {
  const steps: StoreStep[] = [
    call({ op: "fill", prefix: "a", keys: 5, value: "v" }),
    { step: "pace", member: "n1", pace: "holdsReads" },
    ...seeds(20).map(() => call({ op: "range", ...all })),
    call({ op: "deleteRange", ...all }),
  ];
  expect(runSteps(storeScope, planOf(steps, { readEntriesPerStepMax: 2 })).broken).toBeUndefined();
});

function violationsInCluster(plan: Parameters<typeof storeScope.toCluster>[0], attempt = 0): string[] {
  const converted = storeScope.toCluster(plan, attempt);
  expect(checkPlan(JSON.parse(JSON.stringify(converted)))).toMatchObject({ ok: true });
  return runPlan(converted)
    .checks.filter(({ verdict }) => verdict === "violated")
    .map(({ detail }) => detail);
}

test.each([0, 1, 2])("attempt %i to convert a generated plan gives a valid cluster plan that holds", (attempt) => {
  expect(violationsInCluster(runSeed(storeScope, attempt + 1).plan, attempt)).toEqual([]);
});

test("the checks of a cluster accept a key that one revision changes twice, and a past range in a write", () => {
  const operations = [
    put("a"),
    txn(put("b"), { op: "range", key: "a", revision: 2 }),
    txn({ op: "deleteRange", ...all }, { op: "put", key: "a", value: "", ignoreValue: true }),
    txn(put("c"), { op: "deleteRange", ...all }),
  ];
  expect(violationsInCluster(planOf(operations.map((operation) => call(operation))))).toEqual([]);
});

test("the checks of a cluster accept that a stranger is refused an empty range and an empty transaction", () => {
  const refused = [
    call({ op: "deleteRange", key: "b", rangeEnd: "a" }, "eve"),
    call(txn({ op: "txn", compares: [], success: [], failure: [] }), "eve"),
  ];
  expect(violationsInCluster(planOf([...enableAuthentication, ...refused]))).toEqual([]);
});

test("the checks of a cluster accept an expired lease in a nested branch that does not run", () => {
  const attach = { ...put("a"), lease: "1" };
  const exists = { target: "version", result: "greater", key: "a", operand: 0 } as const;
  const steps: StoreStep[] = [
    call({ op: "leaseGrant", lease: "1", ttlSeconds: 2 }),
    call(attach),
    { step: "tick", ms: 5_000 },
    call(txn({ op: "txn", compares: [exists], success: [attach], failure: [put("b")] })),
  ];
  expect(violationsInCluster(planOf(steps))).toEqual([]);
});
