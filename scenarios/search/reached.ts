/*
 * Names the situations that a history shows, as feedback for the search. A world can add names of its own, such as points
 * in the code or lines of a log.
 */
import type { HistoryEvent } from "../history/history.ts";
import { isRepairName } from "../plan/faults.ts";

/** Each situation occurs by itself, and together with the last fault before it. */
export function reachedIn(history: readonly HistoryEvent[]): Set<string> {
  const reached = new Set<string>();
  const operations = new Map<number, string>();
  let lastFault = "none";
  const note = (situation: string): void => void reached.add(situation).add(`${situation} after ${lastFault}`);
  for (const event of history) {
    if (event.type === "call") operations.set(event.id, event.operation.op);
    else if (event.type === "return" && event.outcome !== "ok") {
      note(`${operations.get(event.id)} ${event.outcome}: ${event.error.replace(/\d\w*/g, "N")}`);
    } else if (event.type === "watchReply" && event.compactRevision > 0) note("watch compacted");
    else if (event.type === "role") note(`role ${event.role}`);
    else if (event.type === "life") note(`process ${event.event}`);
    else if (event.type === "fault" && event.result === "done" && !isRepairName(event.fault)) {
      // The detail of an interrupt is its moment.
      const name = event.fault === "interrupt" ? event.detail : event.fault;
      note(`fault ${name}`);
      lastFault = name;
    }
  }
  return reached;
}
