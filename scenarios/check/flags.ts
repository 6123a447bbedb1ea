/*
 * A run whose members lacked a flag of the user has not tested the cluster that the user asked for.
 */
import { flagText } from "../history/figures.ts";
import type { HistoryEvent } from "../history/history.ts";
import { type CheckResult, unknownResult } from "./verdict.ts";

export const flagsCheck = "flags";

/** Returns an unknown check if a flag was dropped, and nothing otherwise. */
export function checkFlags(history: readonly HistoryEvent[]): CheckResult[] {
  const dropped = history.filter((event) => event.type === "flag").filter(({ passed }) => passed === undefined);
  const detail = `${dropped.map(flagText).join("; ")}; remove the flag, or use a release that has it`;
  return dropped.length === 0 ? [] : [unknownResult(flagsCheck, dropped.length, detail)];
}
