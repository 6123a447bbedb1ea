/*
 * How a run records an operator's own command, such as a rolling restart. The drill makes no fault then, and does not know
 * what the command does to the nodes.
 */
import type { FaultEvent, HistoryEvent } from "./history.ts";

/** The name of the fault events at the start and at the end of the command. Its scenario and its check have it too. */
export const procedureEvent = "procedure";
/** The fault in the impact of a node that did not serve. No history has such an event. */
export const outageFault = "outage";
/** The file in the run directory with the command's output. */
export const commandLog = "command.log";

export const outageEventOf = (members: readonly string[], atMs: number): FaultEvent => ({
  type: "fault",
  atMs,
  fault: outageFault,
  members,
  result: "done",
  detail: "it stops serving",
});

/** When the command started. Infinite if the run has none. */
export function procedureStartMsOf(history: readonly HistoryEvent[]): number {
  return history.filter((it) => it.type === "fault").find(({ fault }) => fault === procedureEvent)?.atMs ?? Infinity;
}
