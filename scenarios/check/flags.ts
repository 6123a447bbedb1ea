/*
 * A run whose members lacked a flag of the user has not tested the cluster that the user asked for.
 */
import type { FlagEvent, HistoryEvent } from "../history/history.ts";
import { type CheckResult, unknownResult } from "./verdict.ts";

/** Describes a flag that a drill had to drop or rename. */
export const flagText = ({ given, passed, program }: FlagEvent): string =>
  passed === undefined ? `${program} runs without ${given}` : `${program} gets ${passed} instead of ${given}`;

/** Returns an unknown check if a flag was dropped, and nothing otherwise. */
export function checkFlags(history: readonly HistoryEvent[]): CheckResult[] {
  const dropped = history.filter((event) => event.type === "flag").filter(({ passed }) => passed === undefined);
  const detail = `${dropped.map(flagText).join("; ")}; remove the flag, or use a release that has it`;
  return dropped.length === 0 ? [] : [unknownResult("flags", dropped.length, detail)];
}
