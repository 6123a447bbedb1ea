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
  const returns = new Map<number, unknown>();
  for (const event of history) if (event.type === "return") returns.set(event.id, event);
  return history.filter((event) => event.type === "call").map((call) => ({ call, returned: returns.get(call.id) }));
}
