/*
 * How many faults a run made, which decides whether it tested anything.
 */
import type { HistoryEvent } from "../history/history.ts";
import { isRepairName } from "../plan/faults.ts";

/** These events announce a fault that has an event of its own, or prepare one. */
const notFaults = ["setting", "interrupt", "copyDisk"];

/** Counts the faults of a history, without repairs. An interrupt whose moment never came is a skipped fault. */
export function faultTallyOf(history: readonly HistoryEvent[]): { readonly made: number; readonly skipped: number } {
  const tally = { made: 0, skipped: 0 };
  for (const event of history) {
    if (event.type !== "fault" || isRepairName(event.fault)) continue;
    if (!notFaults.includes(event.fault)) tally[event.result === "done" ? "made" : "skipped"] += 1;
    else if (event.fault === "interrupt" && event.result === "skipped") tally.skipped += 1;
  }
  return tally;
}
