/*
 * The faults of a history that count as made.
 */
import type { FaultEvent, HistoryEvent } from "./history.ts";

/** Leaves out the skipped faults, and those that a later event withdraws because they had no effect. */
export function madeFaults(history: readonly HistoryEvent[]): FaultEvent[] {
  const events = history.filter((event) => event.type === "fault");
  const keyOf = ({ fault, atMs }: Pick<FaultEvent, "fault" | "atMs">, members: readonly string[] | undefined): string =>
    `${fault} ${atMs} ${members}`;
  const withdrawn = new Set(events.flatMap(({ withdraws, members }) => (withdraws ? keyOf(withdraws, members) : [])));
  return events.filter((event) => event.result === "done" && !withdrawn.has(keyOf(event, event.members)));
}

/** Whether the run itself has made this healing. One among the faults of the plan does not end the fault phase. */
export const isFinalHealing = ({ fault, planned }: FaultEvent): boolean =>
  (fault === "healAll" || fault === "healCore") && planned === undefined;
