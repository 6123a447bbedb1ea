/*
 * Which further schedules a kept plan gets, and which of their runs is its result.
 */

import { expect, test } from "vitest";
import { lackingResult, unknownResult } from "../../../scenarios/check/verdict.ts";
import { type AnyPlan, isGuestPlan } from "../../../scenarios/plan/any-plan.ts";
import { commandsIn, type Plan } from "../../../scenarios/plan/plan.ts";
import type { RunResult } from "../../../scenarios/verdict/run-result.ts";
import { scopes } from "../../../sim/scopes/scopes.ts";
import { furtherSchedulesMax, runKeptPlan } from "../../../sim/search/further-schedules.ts";
import { syntheticRun } from "../../reports/synthetic.ts";

const plan = scopes.cluster.generate({ scenario: "steady", seed: 5 }) as Plan;
const holds = {
  ...syntheticRun({ operations: 1 }),
  verdict: "holds",
  checks: [],
  history: [],
  events: 0,
  digest: "now",
} as const;
const outcomes = {
  holds,
  violated: { ...holds, verdict: "violated" },
  lacking: { ...holds, verdict: "unknown", checks: [lackingResult("durable", "no write")] },
  undecided: { ...holds, verdict: "unknown", checks: [unknownResult("linearizable", 0, "out of steps")] },
  large: { ...holds, operations: 5_000 },
} as const;

/** The runs have these outcomes in turn, and then all have the last one. */
async function replayed(kept: Plan, turns: readonly (keyof typeof outcomes)[], digest?: string) {
  const plans: AnyPlan[] = [];
  const run = async (each: AnyPlan): Promise<RunResult<AnyPlan>> => ({
    ...outcomes[turns[plans.push(each) - 1] ?? turns.at(-1) ?? "holds"],
    plan: each,
  });
  const result = await runKeptPlan<never>(kept, run, { digest });
  return { plans, result };
}

const all = 1 + furtherSchedulesMax;

test.for([
  [["violated"], "violated", 1, 1],
  [["holds", "lacking", "violated"], "violated", 3, 3],
  [["lacking", "undecided"], "unknown", 2, 2],
  [["holds", "lacking"], "holds", 1, all],
  [["lacking", "holds"], "holds", 2, all],
  [["lacking"], "unknown", 1, all],
  [["large"], "holds", 1, 4],
] as const)("the runs %j end as %s with run %i of %i", async ([turns, ...expected]) => {
  const { plans, result } = await replayed(plan, turns);
  expect([result.verdict, plans.indexOf(result.plan) + 1, result.schedules ?? 1]).toEqual(expected);
  expect(new Set(plans.map((each) => JSON.stringify(each))).size).toBe(expected[2]);
});

test("only an exact repeat of the recorded run gets no further schedule", async () => {
  expect((await replayed(plan, ["holds"], "now")).plans).toHaveLength(1);
  expect((await replayed(plan, ["holds"], "earlier")).plans).toHaveLength(all);
});

test("the fault of a folder moves to the neighbouring points", async () => {
  const pointFaults = [{ by: "kill", node: "test", during: "drivers", point: 2 } as const];
  const target = {
    kind: "folder",
    folder: { target: "./a", hash: "0" },
    commands: { starts: [], pointFaults },
  } as const;
  const { plans } = await replayed({ ...plan, target }, ["holds"]);
  const points = plans.map((each) => isGuestPlan(each) && commandsIn(each).pointFaults[0]?.point);
  expect(points.slice(0, 6)).toEqual([2, 3, 1, 4, 2, 5]);
});

test("some schedules move a fault against the calls, in both directions and never into the healing", async () => {
  const { safetyMs } = plan.phases;
  const fault = { fault: "killAll", powerLoss: true } as const;
  const { plans } = await replayed({ ...plan, faults: [100, safetyMs - 1].map((atMs) => ({ atMs, fault })) }, [
    "holds",
  ]);
  const firstCallMs = ({ clients }: Plan): number => clients[0]?.calls[0]?.atMs ?? Number.NaN;
  const shifts = (plans as Plan[]).map((it) => Number(it.faults[0]?.atMs) - 100 - firstCallMs(it) + firstCallMs(plan));
  expect(shifts).toEqual(expect.arrayContaining([-1, 0, 1, 2, 8, 64]));
  for (const { faults, phases } of plans as Plan[]) expect(faults[1]?.atMs).toBeLessThan(phases.safetyMs);
});
