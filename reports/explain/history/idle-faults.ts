/*
 * The fault events that the steps and the diagram leave out.
 */

import type { FaultEvent, HistoryEvent } from "../../../scenarios/history/history.ts";
import { interruptKinds } from "../../../scenarios/plan/faults/fault-fields.ts";
import { isRepairName } from "../../../scenarios/plan/faults/faults.ts";
import { faultsOfInterrupt } from "../../../scenarios/plan/faults/interrupt-faults.ts";
import { ActiveFaults } from "../../../scenarios/verdict/fault-periods.ts";
import type { ShownEvent } from "./shown-history.ts";

/**
 * The events that tell a reader nothing: repairs that changed nothing, clock rates that were replaced at once, and
 * interrupts that only wait, are skipped, or are told with the fault that they have made.
 */
export function idleFaultsOf(history: readonly (HistoryEvent | ShownEvent)[]): ReadonlySet<FaultEvent> {
  const idle = new Set(interruptsBehind(history).values());
  const active = new ActiveFaults();
  // The table names no repair for a member that ends by itself, or for a clock that drifts or is wrong.
  const [ended, mistimed] = [new Set<string>(), new Set<string>()];
  for (const event of history) {
    if (event.type === "life" && event.event === "ended") ended.add(event.member);
    if (event.type === "fault" && event.fault === "interrupt" && event.result === "skipped") idle.add(event);
    if (event.type !== "fault" || event.result !== "done") continue;
    const { fault: name, members = [] } = event;
    const hasRepaired = active.note({ name, members }, event.atMs);
    const isHealing = name === "healAll" || name === "healCore";
    const repaired = isHealing ? [ended, mistimed] : name === "restart" ? [ended] : [];
    const restored = repaired.flatMap((impaired) => members.filter((member) => impaired.delete(member)));
    if (name === "clockDrift" || name === "wrongClock") for (const member of members) mistimed.add(member);
    const isIdle =
      name === "restart" || name === "interrupt"
        ? members.length === 0
        : isRepairName(name) && name !== "disarmAlarms" && !hasRepaired && restored.length === 0;
    if (isIdle) idle.add(event);
  }
  for (const [event, replaced] of replacedAtOnce(history))
    if (replaced.length === event.members.length) idle.add(event);
  return idle;
}

const madeByInterrupts: readonly string[] = interruptKinds.map(
  (by) => faultsOfInterrupt({ by, forMs: 0 }, "").fault.fault,
);

/** For each fault that an interrupt has made, the event of its moment. A history does not link them, so the last moment counts. */
export function interruptsBehind(history: readonly (HistoryEvent | ShownEvent)[]): ReadonlyMap<FaultEvent, FaultEvent> {
  const behind = new Map<FaultEvent, FaultEvent>();
  let moments: FaultEvent[] = [];
  for (const event of history) {
    if (event.type !== "fault") continue;
    const { fault, result, members = [], planned } = event;
    if (fault === "healAll" || fault === "healCore") moments = [];
    if (fault === "interrupt" && result === "done" && members.length > 0) moments.push(event);
    const moment = planned === undefined && madeByInterrupts.includes(fault) ? moments.pop() : undefined;
    if (moment !== undefined) behind.set(event, moment);
  }
  return behind;
}

/**
 * Returns the members of each event whose clock rate another event has replaced at the same time. For example, a plan
 * speeds up each clock and then slows down the leader's, because it cannot know the leader. That clock never ran fast.
 */
export function replacedAtOnce(history: readonly (HistoryEvent | ShownEvent)[]): ReadonlyMap<FaultEvent, string[]> {
  const replaced = new Map<FaultEvent, string[]>();
  const latest = new Map<string, FaultEvent>();
  for (const event of history) {
    if (event.type !== "fault" || event.result !== "done" || event.fault !== "clockDrift") continue;
    for (const member of event.members ?? []) {
      const previous = latest.get(member);
      if (previous?.atMs === event.atMs) replaced.set(previous, [...(replaced.get(previous) ?? []), member]);
      latest.set(member, event);
    }
  }
  return replaced;
}
