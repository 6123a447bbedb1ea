/*
 * A plan with the audit "checkpoints" is a series of rounds. Each `healAll` among its faults ends one. The plan's clock
 * then stands still until the cluster has proved healthy, so that no later fault can cure the harm of that round.
 */
import type { Fault } from "./faults/faults.ts";
import type { Plan } from "./plan.ts";

/** A part of the fault phase, in planned time. It has the faults and calls after `fromMs`, up to and including `untilMs`. */
export interface Round {
  readonly fromMs: number;
  readonly untilMs: number;
}

/** The first calls of a generated plan create its keys within this time, before any fault. */
export const openingMs = 100;

/** Whether that fault of the plan ends a round. */
export const isCheckpoint = ({ fault }: Fault, { audits }: Pick<Plan, "audits">): boolean =>
  fault === "healAll" && audits?.includes("checkpoints") === true;

/** The first round also has time 0, and the last one ends with the fault phase. A plan without checkpoints is one round. */
export function roundsOf(plan: Pick<Plan, "audits" | "faults" | "phases">): Round[] {
  const { safetyMs } = plan.phases;
  const checkpoints = plan.faults.filter(({ atMs, fault }) => atMs < safetyMs && isCheckpoint(fault, plan));
  const endsMs = [...checkpoints.map(({ atMs }) => atMs).sort((a, b) => a - b), safetyMs];
  return endsMs.map((untilMs, position) => ({ fromMs: endsMs[position - 1] ?? 0, untilMs }));
}
