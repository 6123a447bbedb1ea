/*
 * The store scope on the unchanged core: runs repeat, plans are valid, and no plan raises a false alarm.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { parsePlan } from "../../../../scenarios/plan/plan-format.ts";
import { listOf } from "../../../../scenarios/shape.ts";
import { SimRandom } from "../../../../sim/machine/random.ts";
import { runPlan } from "../../../../sim/scopes/cluster/runner.ts";
import { runSeed, runSteps } from "../../../../sim/scopes/steps/run-steps.ts";
import type { StepOperation, StoreStep } from "../../../../sim/scopes/store/plan.ts";
import { storeScope } from "../../../../sim/scopes/store/scope.ts";
import { all, call, planOf, put } from "./store-kit.ts";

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

const clusterPlans = join(import.meta.dirname, "cluster-plans");
test.each(readdirSync(clusterPlans))("the checks of a cluster accept the rare calls of %s", (name) => {
  const reading = parsePlan(readFileSync(join(clusterPlans, name), "utf8"));
  if (!reading.ok) throw new Error(reading.error);
  const { checks, operations } = runPlan(reading.plan);
  expect(operations).toBeGreaterThan(2);
  expect(checks.filter(({ verdict }) => verdict === "violated")).toEqual([]);
});

const plans = join(import.meta.dirname, "plans");
test.each(readdirSync(plans))("the earlier failure %s does not return", (name) => {
  expect(runSteps(storeScope, JSON.parse(readFileSync(join(plans, name), "utf8"))).broken).toBeUndefined();
});
