import { expect, test } from "vitest";
import { scenarioNamed } from "../../scenarios/catalog/index.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import type { StepPlan } from "../../scenarios/plan/step-plan.ts";
import { shrinkFailure } from "../../sim/campaign/shrink-failure.ts";
import { planOf, runPlan } from "../../sim/cluster/runner.ts";
import { shrinkPlan, sizeOf } from "../../sim/cluster/shrink.ts";
import { raftScope } from "../../sim/raft/scope.ts";
import { defaultMode } from "../../sim/scope.ts";
import { runSeed } from "../../sim/steps/run-steps.ts";
import { shrinkSteps } from "../../sim/steps/shrink-steps.ts";
import { quietPlan } from "./quiet-plan.ts";

function planFor(name: string, seed: number): Plan {
  const scenario = scenarioNamed(name);
  if (scenario === undefined) throw new Error(name);
  return planOf(scenario, seed);
}

test("shrinking keeps only the parts that the failure needs", async () => {
  const plan = planFor("mixed-everything", 3);
  const needed = plan.clients[1]?.calls[7]?.id;
  const fault = plan.faults[2]?.fault.fault;
  let tries = 0;
  const smallest = await shrinkPlan(plan, {
    fails: (candidate) => {
      tries += 1;
      const calls = candidate.clients.flatMap((client) => client.calls);
      return (
        calls.some((call) => call.id === needed) && candidate.faults.some((planned) => planned.fault.fault === fault)
      );
    },
    mayGoOn: () => tries < 5_000,
  });
  expect(smallest.clients.map((client) => client.calls.map((call) => call.id))).toEqual([[needed]]);
  expect(smallest.faults.map((planned) => planned.fault.fault)).toEqual([fault]);
  expect(smallest.watches).toEqual([]);
  expect(smallest.members.map((member) => member.config)).toEqual(smallest.members.map(() => ({})));
  expect(sizeOf(smallest)).toBe(3);
});

test("without time for a try, shrinking returns the plan unchanged", async () => {
  const plan = planFor("steady", 1);
  expect(await shrinkPlan(plan, { fails: () => true, mayGoOn: () => false })).toEqual(plan);
});

test("shrinking keeps the copy of a disk that a remaining fault restores, so that the plan can be read again", async () => {
  const namesOf = ({ faults }: Plan) => faults.map(({ fault }) => fault.fault);
  const fails = (plan: Plan) => namesOf(plan).includes("restoreDisk");
  const smallest = await shrinkPlan(planFor("stale-snapshot-restored", 1), { fails, mayGoOn: () => true });
  expect(namesOf(smallest)).toEqual(["copyDisk", "restoreDisk"]);
});

test("shrinking a lack of progress keeps half of the failed writes", async () => {
  // The lease does not exist, so every put fails.
  const operation = { op: "put", key: "a", value: "v", lease: "9" } as const;
  const calls = Array.from({ length: 8 }, (_, position) => ({
    id: position + 1,
    atMs: 200 + 100 * position,
    operation,
  }));
  const failed = runPlan({
    ...quietPlan([]),
    clients: [{ client: 1, home: 0, timeoutMs: 2_000, failover: false, calls }],
    phases: { safetyMs: 100, progressBoundMs: 2_000, settleMs: 100 },
    checks: ["progress"],
  });
  const { plan } = await shrinkFailure(failed, { mode: defaultMode, mayGoOn: () => true });
  expect(plan).toHaveProperty("clients.0.calls.length", 4);
});

test("a failure that needs a snapshot shrinks to few calls, because the threshold is lowered with them", async () => {
  const fails = ({ members, clients }: Plan): boolean =>
    clients.flatMap(({ calls }) => calls).length > Number(members[0]?.config["snapshotEntries"] ?? 10_000);
  const smallest = await shrinkPlan(planFor("absent-while-replaced", 1), { fails, mayGoOn: () => true });
  expect(smallest.members[0]?.config).toEqual({ snapshotEntries: 1 });
  expect(smallest.clients.map(({ calls }) => calls.length)).toEqual([2]);
});

test("the steps of a small scope are merged, their amounts are lowered, and no plan is run twice", async () => {
  const tried: string[] = [];
  const ticksOf = (step: unknown): number =>
    Number(/^{"step":"run","ticks":(\d+)}$/.exec(JSON.stringify(step))?.[1] ?? 0);
  const fails = (plan: StepPlan): boolean => {
    tried.push(JSON.stringify(plan));
    return plan.steps.reduce((sum: number, step) => sum + ticksOf(step), 0) >= 20;
  };
  const plan = { ...runSeed(raftScope, 1).plan, steps: Array.from({ length: 30 }, () => ({ step: "run", ticks: 1 })) };
  const { steps } = await shrinkSteps(raftScope, plan, { fails, mayGoOn: () => true });
  expect(steps).toEqual([{ step: "run", ticks: 20 }]);
  expect(new Set(tried).size).toBe(tried.length);
});
