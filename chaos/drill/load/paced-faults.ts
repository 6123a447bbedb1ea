/*
 * Makes the faults of a plan at the pace of the machine. A process needs between 0.1 and several seconds to serve again.
 * At fixed times, rapid crashes would either waste a fast machine, or never let the members of a slow one work.
 */
import { setTimeout as delay } from "node:timers/promises";
import { type Fault, isRepair } from "../../../scenarios/plan/faults.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";

export interface Pacing {
  readonly nowMs: () => number;
  readonly makeFault: (fault: Fault) => Promise<void>;
  readonly skipFault: ((fault: Fault, reason: string) => void) | undefined;
  readonly allServe: (() => Promise<boolean>) | undefined;
  readonly signal: AbortSignal;
}

/** A fault that follows a restart more closely is meant to meet the member while it starts. */
const duringStartMs = 100;
/** A member may be unable to serve for good, for example while its links are cut. */
const servesWithinMs = 4_000;
const stepMs = 20;

/** Resolves when the fault phase is over or the signal aborts. */
export async function makePacedFaults(plan: Plan, pacing: Pacing): Promise<void> {
  const { nowMs, makeFault, skipFault, allServe, signal } = pacing;
  const isBefore = (ms: number): boolean => !signal.aborted && nowMs() < Math.min(ms, plan.phases.safetyMs);
  let previous: Plan["faults"][number] | undefined;
  for (const planned of plan.faults.toSorted((a, b) => a.atMs - b.atMs)) {
    const gapMs = planned.atMs - (previous?.atMs ?? 0);
    if (previous?.fault.fault === "restart" && gapMs >= duringStartMs) {
      const untilMs = nowMs() + servesWithinMs;
      while (isBefore(untilMs) && (await allServe?.()) === false) await delay(stepMs);
    }
    const dueMs = nowMs() + gapMs;
    while (isBefore(dueMs)) await delay(Math.min(stepMs, dueMs - nowMs()));
    if (signal.aborted) return;
    if (isBefore(Number.POSITIVE_INFINITY)) await makeFault(planned.fault);
    // The healing that follows replaces a late repair.
    else if (!isRepair(planned.fault)) skipFault?.(planned.fault, "the fault phase ended before its turn");
    previous = planned;
  }
}
