/*
 * Joins each call of a history with its return.
 */
import type { CallEvent, HistoryEvent, ReturnEvent } from "../../../scenarios/history/history.ts";
import type { ShownCall, ShownEvent, ShownReturn } from "./shown-history.ts";

interface Pair<Call, Return> {
  readonly call: Call;
  /** Undefined: the run ended first. */
  readonly returned: Return | undefined;
}
export type OperationPair = Pair<CallEvent, ReturnEvent>;
export type ShownPair = Pair<ShownCall, ShownReturn>;

/** Returns all calls in the order of the history. */
export function pairOperations(history: readonly HistoryEvent[]): OperationPair[];
export function pairOperations(history: readonly ShownEvent[]): ShownPair[];
export function pairOperations(history: readonly (HistoryEvent | ShownEvent)[]): Pair<unknown, unknown>[] {
  const pairs: { readonly call: unknown; returned: unknown }[] = [];
  // A list is several times faster than a map of a million numbers.
  const byId: typeof pairs = [];
  for (const event of history) {
    if (event.type === "call") {
      const pair = { call: event, returned: undefined };
      pairs.push(pair);
      byId[event.id] = pair;
    } else if (event.type === "return") {
      const pair = byId[event.id];
      if (pair !== undefined) pair.returned = event;
    }
  }
  return pairs;
}
