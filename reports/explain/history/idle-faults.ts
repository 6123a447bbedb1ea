/*
 * The fault events that the steps and the diagram leave out.
 */
import { ActiveFaults } from "../../../scenarios/findings/fault-periods.ts";
import type { FaultEvent, HistoryEvent } from "../../../scenarios/history/history.ts";
import { isRepairName } from "../../../scenarios/plan/faults.ts";
import type { ShownEvent } from "./shown-history.ts";

/** The events that tell a reader nothing: repairs that changed nothing, and faults that only begin to wait for a moment. */
export function idleFaultsOf(history: readonly (HistoryEvent | ShownEvent)[]): ReadonlySet<FaultEvent> {
  const idle = new Set<FaultEvent>();
  const active = new ActiveFaults();
  // The table names no repair for a member that ends by itself, or for a clock that drifts.
  const impaired = new Set<string>();
  for (const event of history) {
    if (event.type === "life" && event.event === "ended") impaired.add(event.member);
    if (event.type !== "fault" || event.result !== "done") continue;
    const { fault: name, members = [] } = event;
    const hasRepaired = active.note({ name, members }, event.atMs);
    const isHealing = name === "healAll" || name === "healCore";
    const restored = isHealing || name === "restart" ? members.filter((member) => impaired.delete(member)) : [];
    if (name === "clockDrift") for (const member of members) impaired.add(member);
    const isIdle =
      name === "restart" || name === "interrupt"
        ? members.length === 0
        : isRepairName(name) && name !== "disarmAlarms" && !hasRepaired && restored.length === 0;
    if (isIdle) idle.add(event);
  }
  return idle;
}
