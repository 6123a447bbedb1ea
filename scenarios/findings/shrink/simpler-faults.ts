/*
 * Replaces faults by simpler ones with the same effect. A failure that many faults have caused together is lost by almost
 * any cut, because each cut changes what the others do.
 */

import { isRole } from "../../plan/fault-fields.ts";
import type { Fault, PlannedFault } from "../../plan/faults.ts";
import { faultsOfInterrupt } from "../../plan/interrupt-faults.ts";
import type { Plan } from "../../plan/plan.ts";
import { at } from "../../plan/timeline.ts";
import type { Failure } from "./plan-parts.ts";
import { readable, withoutSpan, withSnapshotsAfter } from "./shrink-plan.ts";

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

/** Many bugs need only the absence of a node. With the mildest outage, all failures of such a bug end with the same cause. */
export function asCut(fault: Fault): Fault {
  if (fault.fault === "restart" || fault.fault === "resume") return { fault: "healNetwork" };
  const isOutage = ["kill", "terminate", "pause", "clogLinks"].includes(fault.fault);
  return isOutage && "target" in fault ? { fault: "isolate", target: fault.target } : fault;
}

/** As `asCut`, for a bug that needs a restart. */
export function asKill(fault: Fault): Fault {
  if (fault.fault === "terminate") return at(0).kill(fault.target).fault;
  return "powerLoss" in fault && fault.powerLoss ? { ...fault, powerLoss: false } : fault;
}

/** Undefined if no fault changes, or if the store need not survive a new one. */
export function withChangedFaults(plan: Plan, change: (fault: Fault) => Fault, allows: (fault: Fault) => boolean) {
  const faults = plan.faults.map((it) => ({ ...it, fault: change(it.fault) }));
  const changed = faults.filter(({ fault }, position) => fault !== plan.faults[position]?.fault);
  return changed.length > 0 && changed.every(({ fault }) => allows(fault)) ? readable({ ...plan, faults }) : undefined;
}
