/*
 * Makes the faults of a plan at the pace of the machine. A process needs between 0.1 and several seconds to serve again.
 * At fixed times, rapid crashes would either waste a fast machine, or never let the members of a slow one work.
 */
import type { Later } from "../../later.ts";
import { type Fault, isRepair } from "../../plan/faults/faults.ts";
import type { Plan } from "../../plan/plan.ts";
import type { Signal } from "../work.ts";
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
  /** Whether the fault phase has ended early. Only a plan with a cycle asks, because its phase has no time limit. */
  readonly isOver?: () => boolean;
  /** As in `FaultCycle`. With it, `makeFault` waits for a repaired node itself. */
  readonly cycle?: { readonly halt: Signal; readonly slowness?: number } | undefined;
}

/** The reason for each fault that follows the halt of a cycle. */
export const halted = "the drill had stopped its faults to protect the cluster; the check cluster-health says why";
/** No run lasts a week, and a timer can still wait that long. */
const openEndMs = 7 * 24 * 3_600_000;

/**
 * Returns the plan as machines with a cycle run it. Only the gaps between its faults count, however long each one takes.
 * Its last healing includes all nodes, because the planned core may be no majority of these.
 */
export function withOpenEnd({ audits: _audits, ...plan }: Plan): Plan {
  const { core: _core, safetyMs, faultsMs = safetyMs, ...phases } = plan.phases;
  return {
    ...plan,
    // The role in a repair then means the node that has the fault.
    isWritten: true,
    phases: { ...phases, safetyMs: openEndMs, faultsMs, awaitsRestarts: true },
  };
}

/** A fault that follows a restart more closely is meant to meet the member while it starts. */
const duringStartMs = 100;
/** A member may be unable to serve for good, for example while its links are cut. */
const servesWithinMs = 4_000;
const stepMs = 20;

/** Calls `done` after the last fault and the rest of `faultsMs`, or when the fault phase is over. */
export function makePacedFaults(plan: Plan, world: FaultWorld, done: () => void): void {
  const { nowMs, later, makeFault, skipFault, allServe, cycle } = world;
  const faults = plan.faults.toSorted((a, b) => a.atMs - b.atMs);
  const isHalted = (): boolean => cycle?.halt.isAborted === true;
  const isOver = (): boolean => isHalted() || (cycle !== undefined && world.isOver?.() === true);
  const leftMs = (untilMs: number): number => (isOver() ? 0 : Math.min(untilMs, plan.phases.safetyMs) - nowMs());
  const sleepMsMax = cycle === undefined ? Number.POSITIVE_INFINITY : stepMs;
  // A real timer may fire early.
  const at = (dueMs: number, next: () => void): void =>
    later(Math.min(sleepMsMax, Math.max(0, leftMs(dueMs))), () => (leftMs(dueMs) > 0 ? at(dueMs, next) : next()));
  const afterServing = (untilMs: number, next: () => void): void => {
    if (allServe === undefined || cycle !== undefined || leftMs(untilMs) <= 0) next();
    else allServe((serve) => (serve ? next() : later(stepMs, () => afterServing(untilMs, next))));
  };
  const make = (position: number): void => {
    const planned = faults[position];
    if (planned !== undefined && leftMs(Number.POSITIVE_INFINITY) > 0) {
      makeFault(planned.fault, () => continueAt(position + 1));
      return;
    }
    // The healing that follows replaces a late repair.
    for (const { fault } of faults.slice(position))
      if (!isRepair(fault)) skipFault?.(fault, isHalted() ? halted : phaseEnded);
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
