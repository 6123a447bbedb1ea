/*
 * The values that a history leaves out. Some writers leave out nil, and others also 0 or the empty text. So Faultline reads
 * a missing value as nil, but no violation may depend on that.
 */

import { counted } from "../../../core/text.ts";
import { nil } from "../../history/text/edn-values.ts";
import { type CheckResult, unknownResult } from "../verdict.ts";
import type { JepsenCalls } from "./calls.ts";
import { readTestOf } from "./workload.ts";

export interface Omission {
  /** The answered calls that prove nothing because of it. */
  readonly calls: readonly number[];
  /** What is missing, and after a semicolon the remedy. */
  readonly text: string;
}

/** @param checkWithout repeats the check, with an unknown outcome for these calls */
export function unlessOmitted(
  result: CheckResult,
  omissionsOf: () => readonly Omission[],
  checkWithout: (calls: readonly number[]) => CheckResult,
): CheckResult {
  const omissions = result.verdict === "violated" ? omissionsOf().filter(({ calls }) => calls.length > 0) : [];
  if (omissions.length === 0) return result;
  const without = checkWithout(omissions.flatMap(({ calls }) => calls));
  if (without.verdict === "violated") return without;
  return unknownResult(result.name, result.judged, omissions.map(({ text }) => text).join("; also, "));
}

/** For the workloads of Jepsen. It has the positions of the calls. */
export const omissionsIn = (calls: JepsenCalls): Omission[] => [...ofReads(calls), ...ofWrites(calls), ...ofCut(calls)];

function ofReads(calls: JepsenCalls): Omission[] {
  const reads = calls.withoutValue.filter(readTestOf(calls));
  return reads.slice(0, 1).map((first) => ({
    calls: reads,
    text: `${counted(reads.length, "answered read has", "answered reads have")} no value, first in ${calls.place(first, "return")}, and the history is violated if that means nil; write the value of each read, and nil or null if it has found nothing`,
  }));
}

/** The other operations, such as `:acquire` and `:inc`, need no value. */
const writeNames = ["write", "put", "append", "add"];

/** Such a write can explain each answer of its key. */
function ofWrites(calls: JepsenCalls): Omission[] {
  const writes = calls.withoutRequest.filter(
    (it) => calls.written(it) === nil && calls.outcome(it) !== "fail" && writeNames.includes(calls.name(it)),
  );
  const ofKeys = [...new Set(writes.map(calls.key))].flatMap((key) => calls.byKey.get(key) ?? []);
  return writes.slice(0, 1).map((first) => ({
    calls: ofKeys.filter((it) => calls.outcome(it) === "ok"),
    text: `${counted(writes.length, "write has", "writes have")} no value, first in ${calls.place(first)}, and the history is violated if that means nil; record the value of each write`,
  }));
}

/** For the last line of a log. */
export const ofCut = (calls: JepsenCalls): Omission[] =>
  [calls.cutAnswer ?? []].flat().map((call) => ({
    calls: [call],
    text: `${calls.place(call, "return")} has no line end, and the history is violated if its value is complete; copy the whole file again, or add the line end`,
  }));
