/*
 * Runs a kept plan. Each edit of a program changes its timing and its random numbers, so the plan can miss a bug that is
 * still there. A plan that shows no failure therefore runs again with further schedules. They depend only on the plan.
 */

import { effortOf } from "../../reports/campaign/budget.ts";
import { isFailure } from "../../reports/campaign/run-list.ts";
import { type AnyPlan, isStepPlan } from "../../scenarios/plan/any-plan.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import { rescheduled } from "../../scenarios/search/shrink/time-cuts.ts";
import { atNeighbouringPoints } from "../../scenarios/targets/folder/search/schedules.ts";
import type { RunResult } from "../../scenarios/verdict/run-result.ts";
import { SimRandom } from "../machine/random.ts";
import { withRequiredFaults } from "./skipped-faults.ts";

/** A plan that needs a certain one of three nodes as its leader has it in every third schedule. */
export const furtherSchedulesMax = 32;
/** A shrunk plan gets all schedules within this effort, and a whole plan of a search gets a few. */
const effortMax = 12_000;

/** What a caller knows about a kept plan. */
export interface KeptPlanOptions {
  /** Of the run that wrote the plan. A run that repeats it exactly needs no further schedule. */
  readonly digest?: string | undefined;
  /** The plan as the simulator has recorded it. Absent: it comes from a drill, so it needs each of its faults. */
  readonly simulated?: Plan | undefined;
  /** As in a `PlanFile`. A result without a failure names it. */
  readonly otherMachine?: number | undefined;
  /** Precedes each further schedule. The plan's own one has the number 1. */
  onSchedule?(number: number): void;
}

/**
 * Returns the first run that fails, or else the first that holds, or else that of the plan's own schedule. The steps of a
 * small scope are its schedule, so it has no others.
 *
 * @param run returns undefined after an abort
 */
export async function runKeptPlan<Aborted extends undefined>(
  plan: AnyPlan,
  run: (plan: AnyPlan) => Promise<RunResult<AnyPlan> | Aborted>,
  { digest, simulated, otherMachine, onSchedule }: KeptPlanOptions = {},
): Promise<RunResult<AnyPlan> | Aborted> {
  const own = await run(plan);
  if (own === undefined || own.verdict === "violated" || isFailure(own) || isStepPlan(plan)) return own;
  const label = otherMachine !== undefined && { recordedOnMachine: otherMachine };
  if (digest !== undefined && own.digest === digest) return { ...withRequiredFaults(own, simulated), ...label };
  let [best, schedules, effort]: [RunResult<AnyPlan>, number, number] = [own, 1, 0];
  for (const further of furtherSchedulesOf(plan).take(furtherSchedulesMax)) {
    onSchedule?.(schedules + 1);
    const result = await run(further);
    if (result === undefined) break;
    schedules += 1;
    if (isFailure(result)) return { ...result, schedules };
    if (best.verdict !== "holds" && result.verdict === "holds") best = result;
    effort += effortOf(result);
    if (effort >= effortMax) break;
  }
  return { ...withRequiredFaults(best, simulated), schedules, ...label };
}

/**
 * Another seed gives other delays and another first leader. `rescheduled` keeps that leader, and moves the plan against the
 * timers of the nodes. Every other schedule also moves the faults against the calls.
 */
function* furtherSchedulesOf(plan: Plan): Generator<Plan> {
  const random = new SimRandom(plan.seed).fork("schedules");
  for (let round = 1; ; round++) {
    const reseeded = { ...plan, seed: (plan.seed + round) % 2 ** 32 };
    const ofFolder = atNeighbouringPoints(plan, round);
    if (ofFolder !== undefined) yield* round % 2 === 0 ? [...ofFolder, reseeded] : ofFolder;
    else if (round % 2 === 1) yield withMovedFaults(reseeded, shiftsMs[(round - 1) / 2] ?? 0);
    else yield round % 4 === 0 ? rescheduled(plan, random) : reseeded;
  }
}

/** Shrinking leaves a fault just after the call that it must hit, and most edits make that call slower. */
const shiftsMs = [2, 1, 4, -1, 8, 3, 16, -2, 6, 32, 12, -4, 64, 24, -16, 128];

/** The faults keep their order, and stay before the healing. */
function withMovedFaults(plan: Plan, byMs: number): Plan {
  const lastMs = plan.phases.safetyMs - 1;
  const movedMs = (atMs: number): number => (atMs > lastMs ? atMs : Math.max(0, Math.min(atMs + byMs, lastMs)));
  return { ...plan, faults: plan.faults.map((it) => ({ ...it, atMs: movedMs(it.atMs) })) };
}
