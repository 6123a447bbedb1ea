/*
 * The fault events that the steps and the diagram leave out.
 */

import type { FaultEvent, HistoryEvent } from "../../../scenarios/history/history.ts";
import { isRepairName } from "../../../scenarios/plan/faults/faults.ts";
import { ActiveFaults } from "../../../scenarios/verdict/fault-periods.ts";
import type { ShownEvent } from "./shown-history.ts";

/**
 * The events that tell a reader nothing: repairs that changed nothing, faults that only begin to wait for a moment, and
 * clock rates that were replaced at once.
 */
export function idleFaultsOf(history: readonly (HistoryEvent | ShownEvent)[]): ReadonlySet<FaultEvent> {
  const idle = new Set<FaultEvent>();
  const active = new ActiveFaults();
  // The table names no repair for a member that ends by itself, or for a clock that drifts or is wrong.
  const impaired = new Set<string>();
  for (const event of history) {
    if (event.type === "life" && event.event === "ended") impaired.add(event.member);
    if (event.type !== "fault" || event.result !== "done") continue;
    const { fault: name, members = [] } = event;
    const hasRepaired = active.note({ name, members }, event.atMs);
    const isHealing = name === "healAll" || name === "healCore";
    const restored = isHealing || name === "restart" ? members.filter((member) => impaired.delete(member)) : [];
    if (name === "clockDrift" || name === "wrongClock") for (const member of members) impaired.add(member);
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
