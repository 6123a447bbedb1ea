/*
 * Replaces faults by simpler ones with the same effect. A failure that many faults have caused together is lost by almost
 * any cut, because each cut changes what the others do.
 */

import { isRole } from "../../plan/faults/fault-fields.ts";
import { type Fault, type FaultName, isRepair, type PlannedFault } from "../../plan/faults/faults.ts";
import { faultsOfInterrupt } from "../../plan/faults/interrupt-faults.ts";
import { at } from "../../plan/faults/timeline.ts";
import type { Plan } from "../../plan/plan.ts";
import { type Failure, faultsEndedBy } from "./plan-parts.ts";
import { callsOf, readable, withoutSpan, withSnapshotsAfter } from "./shrink-plan.ts";

const lag = { fromMs: 700, toMs: 2_500, planMs: 3_200 };

/**
 * Many faults only let a member fall behind, so that it needs a snapshot. These plans cut off one member instead, under the
 * first seconds of the load. The members of the violation come first.
 */
export function withLaggingMember(plan: Plan, { history, violation }: Failure): Plan[] {
  const { safetyMs } = plan.phases;
  const short = withoutSpan({ ...plan, faults: [] }, { fromMs: Math.min(safetyMs, lag.planMs), toMs: safetyMs });
  if (short === undefined || safetyMs <= lag.toMs) return [];
  const named = history.flatMap((it) => {
    if (it.type === "watchOpen" && violation?.watches.includes(it.watch)) return it.member;
    return it.type === "call" && violation?.calls.includes(it.id) ? it.member : [];
  });
  const initial = plan.members.flatMap(({ name, joins }) => (joins ? [] : name));
  const targets = [...new Set([...named, ...initial])].filter((name) => initial.includes(name)).slice(0, 3);
  return targets.map((target) => ({
    ...(withSnapshotsAfter(short, 2) ?? short),
    faults: [at(lag.fromMs).isolate(target), at(lag.toMs).healNetwork()],
  }));
}

/**
 * Replaces each interrupt by the fault that it has made, at that time. An interrupt that counts calls would hit another
 * member after a cut. Undefined if the plan has none.
 */
export function withTimedInterrupts(plan: Plan, { events }: Pick<Failure, "events">): Plan | undefined {
  const faults = plan.faults.flatMap((planned): PlannedFault[] => {
    const { fault: interrupt } = planned;
    if (interrupt.fault !== "interrupt") return [planned];
    const met = events.get(interrupt);
    const target = interrupt.target === "self" ? met?.members[0] : interrupt.target;
    if (met === undefined || target === undefined) return [];
    // The repair must reach the same member, which a role does not ensure.
    if (isRole(target)) return [planned];
    const { fault, repair } = faultsOfInterrupt(interrupt, target);
    const atMs = Math.ceil(met.atMs) + interrupt.delayMs;
    return [{ atMs, fault }, ...(repair === undefined ? [] : [{ atMs: atMs + interrupt.forMs, fault: repair }])];
  });
  if (plan.faults.every((planned) => faults.includes(planned))) return undefined;
  const made = faults.filter(({ atMs }) => atMs < plan.phases.safetyMs);
  return readable({ ...plan, faults: made.sort((a, b) => a.atMs - b.atMs) });
}

/** Returns the faults that take the place of this one. */
export type Replacement = (planned: PlannedFault, all: readonly PlannedFault[]) => readonly PlannedFault[];

/** Most servers exit if they cannot write. */
const failedWrites: readonly FaultName[] = ["failSync", "failFile", "fillDisk"];
const absences: readonly FaultName[] = ["kill", "terminate", "pause", "clogLinks", ...failedWrites];

/** Many bugs need only the absence of a node. With the mildest outage, more failures of such a bug end with the same cause. */
export const asPartition: Replacement = (planned, all) => {
  const { atMs, fault } = planned;
  if (isRepair(fault)) {
    const stay = faultsEndedBy(planned, all).map((it) => asPartition(it, all).includes(it));
    if (!stay.includes(false)) return [planned];
    return [...(stay.includes(true) && fault.fault !== "healNetwork" ? [planned] : []), at(atMs).healNetwork()];
  }
  if (!("target" in fault) || fault.target === "all") return [planned];
  const partition = at(atMs).isolate(fault.target);
  if (fault.fault === "stall" && fault.where === "waiting") return [partition, at(atMs + fault.byMs).healNetwork()];
  return absences.includes(fault.fault) ? [partition] : [planned];
};

/** As `asPartition`, for a bug that needs a restart. */
export const asKill: Replacement = (planned) => {
  const { atMs, fault } = planned;
  if (fault.fault === "terminate") return [at(atMs).kill(fault.target)];
  return ["powerLoss" in fault && fault.powerLoss ? { atMs, fault: { ...fault, powerLoss: false } } : planned];
};

/**
 * Undefined if no fault changes, or if the store need not survive a new one.
 *
 * @param isAimed moves each new fault to the time of the next call. A disk error or a stall acts only at a call, too
 */
export function withReplacedFaults(
  plan: Plan,
  replace: Replacement,
  allows: (fault: Fault) => boolean,
  isAimed = false,
) {
  const { safetyMs } = plan.phases;
  const replaced = plan.faults.flatMap((it) => replace(it, plan.faults));
  const added = replaced.filter((it) => !plan.faults.includes(it) && !isRepair(it.fault));
  if (added.length === 0 || !added.every(({ fault }) => allows(fault))) return undefined;
  const callsMs = callsOf(plan.clients).flatMap(({ atMs }) => (atMs < safetyMs ? atMs : []));
  const aimed = (it: PlannedFault): PlannedFault => ({ ...it, atMs: callsMs.find((ms) => ms >= it.atMs) ?? it.atMs });
  const faults = replaced.map((it) => (isAimed && added.includes(it) ? aimed(it) : it));
  return readable({ ...plan, faults: faults.filter(({ atMs }) => atMs < safetyMs).sort((a, b) => a.atMs - b.atMs) });
}
