import { expect, test } from "vitest";
import { scenarioNamed } from "../../../scenarios/catalog/index.ts";
import type { AnyPlan } from "../../../scenarios/plan/any-plan.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import type { StepPlan } from "../../../scenarios/plan/step-plan.ts";
import { shrinkFaults, shrinkPlan, sizeOf } from "../../../scenarios/search/shrink/shrink-plan.ts";
import { type Attempts, SmallestPlan } from "../../../scenarios/search/shrink/smallest-plan.ts";
import { planOf, runPlan } from "../../../sim/scopes/cluster/runner.ts";
import { raftScope } from "../../../sim/scopes/raft/scope.ts";
import { scopes } from "../../../sim/scopes/scopes.ts";
import { runSeed } from "../../../sim/scopes/steps/run-steps.ts";
import { shrinkFailure } from "../../../sim/search/shrink-failure.ts";
import { quietPlan } from "../scopes/cluster/quiet-plan.ts";

function planFor(name: string, seed: number): Plan {
  const scenario = scenarioNamed(name);
  if (scenario === undefined) throw new Error(name);
  return planOf(scenario, seed);
}

function shrunk<Kind>(
  plan: Kind,
  passes: (smallest: SmallestPlan<Kind>) => Attempts<Kind>,
  fails: (plan: Kind) => boolean,
): Kind {
  const smallest = new SmallestPlan(plan);
  for (const attempt of passes(smallest)) attempt.fails = fails(attempt.plan);
  return smallest.plan;
}

test("shrinking keeps only the parts that the failure needs", () => {
  const plan = planFor("mixed-everything", 3);
  const needed = plan.clients[1]?.calls[7]?.id;
  const fault = plan.faults[2]?.fault.fault;
  const smallest = shrunk(
    plan,
    shrinkPlan,
    ({ clients, faults }) =>
      clients.some(({ calls }) => calls.some(({ id }) => id === needed)) &&
      faults.some((it) => it.fault.fault === fault),
  );
  expect(smallest.clients.map((client) => client.calls.map((call) => call.id))).toEqual([[needed]]);
  expect(smallest.faults.map((planned) => planned.fault.fault)).toEqual([fault]);
  expect(smallest.watches).toEqual([]);
  expect(smallest.members.map((member) => member.config)).toEqual(smallest.members.map(() => ({})));
  expect(sizeOf(smallest)).toBe(3);
});

test("without time for a try, shrinking returns the plan unchanged", async () => {
  const run = runPlan(quietPlan([]));
  expect(await shrinkFailure(run, { mayGoOn: () => false })).toEqual({ plan: run.plan, tries: 0, isCut: true });
});

test("shrinking a program goes on from the faults that its failed run has used", () => {
  const faults = ["kill", "pause", "kill", "pause", "kill", "kill"].map((fault, at) => ({ at, fault: { fault } }));
  const smallest = new SmallestPlan<readonly (typeof faults)[number][]>(faults);
  const tried: number[][] = [];
  for (const attempt of shrinkFaults(smallest)) {
    tried.push(attempt.plan.map(({ at }) => at));
    attempt.fails = attempt.plan.some(({ at }) => at === 2);
    attempt.plan = attempt.plan.filter(({ at }) => at <= 2);
  }
  expect(tried).toEqual([[], [1, 3], [0, 2, 4, 5], [0], [2]]);
  expect(smallest.plan).toEqual([faults[2]]);
});

test("shrinking keeps the copy of a disk that a remaining fault restores, so that the plan can be read again", () => {
  const namesOf = ({ faults }: Plan) => faults.map(({ fault }) => fault.fault);
  const fails = (plan: Plan) => namesOf(plan).includes("restoreDisk");
  const smallest = shrunk(planFor("stale-snapshot-restored", 1), shrinkPlan, fails);
  expect(namesOf(smallest)).toEqual(["copyDisk", "restoreDisk"]);
});

test.each([
  [200, { value: "v", lease: "9" }],
  [3_200, { value: "v", lease: "9" }],
  [3_200, { value: "v", ignoreLease: true }],
  [3_200, { value: "", ignoreValue: true }],
] as const)(
  "a plan whose only write fails at %i ms shows no lack of progress in a sound cluster: %j",
  (atMs, fields) => {
    // Neither the lease nor the key exists, so the put fails.
    const calls = [{ id: 1, atMs, operation: { op: "put", key: "a", ...fields } }] as const;
    const { checks } = runPlan({
      ...quietPlan([]),
      clients: [{ client: 1, home: 0, timeoutMs: 60_000, failover: true, calls }],
      phases: { safetyMs: 100, progressBoundMs: 4_000, settleMs: 100 },
      checks: ["progress"],
    });
    expect(checks).toContainEqual(expect.objectContaining({ name: "progress", verdict: "holds" }));
  },
);

test("a failure that needs a snapshot shrinks to few calls, because the threshold is lowered with them", () => {
  const fails = ({ members, clients }: Plan): boolean =>
    clients.flatMap(({ calls }) => calls).length > Number(members[0]?.config["snapshotEntries"] ?? 10_000);
  const smallest = shrunk(planFor("absent-while-replaced", 1), shrinkPlan, fails);
  expect(smallest.members[0]?.config).toEqual({ snapshotEntries: 1 });
  expect(smallest.clients.map(({ calls }) => calls.length)).toEqual([2]);
});

test("the steps of a small scope are merged, their amounts are lowered, and no plan is run twice", () => {
  const tried: string[] = [];
  const ticksOf = (step: unknown): number =>
    Number(/^{"step":"run","ticks":(\d+)}$/.exec(JSON.stringify(step))?.[1] ?? 0);
  const fails = (plan: StepPlan): boolean => {
    tried.push(JSON.stringify(plan));
    return plan.steps.reduce((sum: number, step) => sum + ticksOf(step), 0) >= 20;
  };
  const plan = { ...runSeed(raftScope, 1).plan, steps: Array.from({ length: 30 }, () => ({ step: "run", ticks: 1 })) };
  const smallest = shrunk<AnyPlan>(
    plan,
    (sofar) => scopes.raft.shrink(sofar, () => scopes.raft.run(sofar.plan)),
    (it) => "steps" in it && fails(it),
  );
  expect(smallest).toHaveProperty("steps", [{ step: "run", ticks: 20 }]);
  expect(new Set(tried).size).toBe(tried.length);
});
