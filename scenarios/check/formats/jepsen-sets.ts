/*
 * Reads Jepsen's set workload: `:add` has one element, and a successful `:read` has all of them.
 */
import { never } from "../../history/operations.ts";
import type { SetHistory } from "../order/sets.ts";
import { ednText } from "./edn.ts";
import { shorten, UnsupportedHistory } from "./format.ts";
import { isNil, type JepsenCall, type JepsenEvent } from "./jepsen-events.ts";

export function setsOf(calls: readonly JepsenCall[]): SetHistory[] {
  const sets = new Map<string, SetHistory>();
  for (const { call, end } of calls) {
    const name = call.key === undefined ? "the set" : `set ${ednText(call.key)}`;
    const set = sets.get(name) ?? { name, adds: [], reads: [] };
    sets.set(name, set);
    const answer = end?.type === "ok" ? end : undefined;
    const times = { line: call.line, call: call.position, ret: answer?.position ?? never };
    if (call.f === "read" && answer !== undefined) set.reads.push({ ...times, elements: elementsOf(answer) });
    if (call.f !== "add" || end?.type === "fail") continue;
    // A client may fill in the element only when it returns.
    set.adds.push({ ...times, element: ednText(isNil(call.value) ? (end ?? call).value : call.value) });
  }
  return [...sets.values()];
}

function elementsOf({ value, line }: JepsenEvent): string[] {
  if (isNil(value)) return [];
  if (value.type === "list") return value.items.map(ednText);
  throw new UnsupportedHistory(
    `a counter (:read returns ${shorten(ednText(value))} in line ${line})`,
    "a read of a set must return a set, vector or list",
  );
}
