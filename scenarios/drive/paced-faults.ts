/*
 * Makes the faults of a plan at the pace of the machine. A process needs between 0.1 and several seconds to serve again.
 * At fixed times, rapid crashes would either waste a fast machine, or never let the members of a slow one work.
 */
import type { Later } from "../later.ts";
import { type Fault, isRepair } from "../plan/faults.ts";
import type { Plan } from "../plan/plan.ts";
import { phaseEnded } from "./fault-effect.ts";

export interface FaultWorld {
  readonly nowMs: () => number;
  readonly later: Later;
  /** Calls `done` when the result of the fault is in the history, at once or later. */
  readonly makeFault: (fault: Fault, done: () => void) => void;
  /** Records a fault that is not made. */
  readonly skipFault?: ((fault: Fault, reason: string) => void) | undefined;
  /** Answers whether every running member serves. Absent: the plan does not wait for restarts. */
  readonly allServe?: ((answer: (serve: boolean) => void) => void) | undefined;
}

/** A fault that follows a restart more closely is meant to meet the member while it starts. */
const duringStartMs = 100;
/** A member may be unable to serve for good, for example while its links are cut. */
const servesWithinMs = 4_000;
const stepMs = 20;

/** Calls `done` after the last fault and the rest of `faultsMs`, or when the fault phase is over. */
export function makePacedFaults(plan: Plan, world: FaultWorld, done: () => void): void {
  const { nowMs, later, makeFault, skipFault, allServe } = world;
  const faults = plan.faults.toSorted((a, b) => a.atMs - b.atMs);
  const leftMs = (untilMs: number): number => Math.min(untilMs, plan.phases.safetyMs) - nowMs();
  // A real timer may fire early.
  const at = (dueMs: number, next: () => void): void =>
    later(Math.max(0, leftMs(dueMs)), () => (leftMs(dueMs) > 0 ? at(dueMs, next) : next()));
  const afterServing = (untilMs: number, next: () => void): void => {
    if (allServe === undefined || leftMs(untilMs) <= 0) next();
    else allServe((serve) => (serve ? next() : later(stepMs, () => afterServing(untilMs, next))));
  };
  const make = (position: number): void => {
    const planned = faults[position];
    if (planned !== undefined && leftMs(Number.POSITIVE_INFINITY) > 0) {
      makeFault(planned.fault, () => continueAt(position + 1));
      return;
    }
    // The healing that follows replaces a late repair.
    for (const { fault } of faults.slice(position)) if (!isRepair(fault)) skipFault?.(fault, phaseEnded);
    done();
  };
  const continueAt = (position: number): void => {
    const previous = faults[position - 1];
    const gapMs = (faults[position]?.atMs ?? plan.phases.faultsMs ?? 0) - (previous?.atMs ?? 0);
    const afterGap = (): void => at(nowMs() + gapMs, () => make(position));
    if (previous?.fault.fault === "restart" && gapMs >= duringStartMs) afterServing(nowMs() + servesWithinMs, afterGap);
    else afterGap();
  };
  continueAt(0);
}
