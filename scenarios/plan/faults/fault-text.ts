/*
 * Describes a fault of a history in plain words, with the phrase of its row.
 */
import type { FaultEvent } from "../../history/history.ts";
import { type Fault, faultTable, isFaultName } from "./faults.ts";
import type { RecordedFault } from "./row.ts";

/**
 * One plain sentence. A fault without a row, such as one of Jepsen's nemesis, keeps its name and its detail.
 *
 * @param planned the same fault in the plan, whose values the history does not record
 */
export function faultText(event: Omit<FaultEvent, "type" | "atMs" | "result">, planned?: Fault): string {
  const { fault, members: names = [], detail = "" } = event;
  const members = names.length < 2 ? names.join("") : `${names.slice(0, -1).join(", ")} and ${names.at(-1)}`;
  if (!isFaultName(fault)) return `${fault} ${members}`.trim() + (detail && `: ${detail}`);
  const made: RecordedFault = { names, members, are: names.length > 1 ? "are" : "is", detail };
  return faultTable[fault].phrase({ ...planned, ...event, ...made });
}
