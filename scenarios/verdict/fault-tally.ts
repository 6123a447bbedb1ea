/*
 * How many faults a run made, which decides whether it tested anything.
 */

import type { HistoryEvent } from "../history/history.ts";
import { madeFaults } from "../history/made-faults.ts";
import { procedureEvent } from "../history/procedure.ts";
import { isRepairName } from "../plan/faults/faults.ts";

const preparations: readonly string[] = ["setting", "copyDisk", procedureEvent];
const repairsOfPrograms: readonly string[] = ["reconnect", "speedUpClient", "restartProcess", "resumeProcess"];

/** Repairs and preparations are no faults. An interrupt that occurred is counted by the fault that it made. */
export const countsAsFault = (name: string, isSkipped: boolean): boolean =>
  name === "interrupt"
    ? isSkipped
    : !isRepairName(name) && !preparations.includes(name) && !repairsOfPrograms.includes(name);

export function faultTallyOf(history: readonly HistoryEvent[]): { readonly made: number; readonly skipped: number } {
  const faults = history.filter((event) => event.type === "fault");
  const skipped = faults.filter(({ fault, result }) => result === "skipped" && countsAsFault(fault, true));
  return {
    made: madeFaults(history).filter(({ fault }) => countsAsFault(fault, false)).length,
    skipped: skipped.length,
  };
}

/** @param reason why the first one was skipped */
export const allSkippedText = (count: number, reason: string | undefined): string =>
  count === 1
    ? `the only fault of the plan was skipped, with this reason: ${reason}`
    : `all ${count} faults of the plan were skipped, the first with this reason: ${reason}`;
