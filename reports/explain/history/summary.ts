/*
 * Figures of a history: outcomes and latencies by kind of operation.
 */

import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import type { ShownPair } from "./pairs.ts";
import type { ShownEvent } from "./shown-history.ts";

export interface OperationFigures {
  readonly op: string;
  /** Latencies of accepted operations. Undefined if there were none. */
  readonly p50Ms: number | undefined;
  /** Undefined below 100 operations, where it would only repeat the maximum. */
  readonly p99Ms: number | undefined;
  readonly maxMs: number | undefined;
}

/** One row for each kind of operation, in order of names. */
export function figuresOf(pairs: readonly ShownPair[]): OperationFigures[] {
  const byKind = new Map<string, number[]>();
  for (const { call, returned } of pairs) {
    const durations = byKind.getOrInsertComputed(call.kind, () => []);
    if (returned?.outcome === "ok") durations.push(returned.atMs - call.atMs);
  }
  return [...byKind.keys()].sort().map((op) => {
    const durations = Float64Array.from(byKind.get(op) ?? []).sort();
    const at = (share: number) => durations[Math.min(durations.length - 1, Math.floor(durations.length * share))];
    return { op, p50Ms: at(0.5), p99Ms: durations.length < 100 ? undefined : at(0.99), maxMs: durations.at(-1) };
  });
}

/** The time of the latest event. */
export const endMsOf = (history: readonly (HistoryEvent | ShownEvent)[]): number =>
  history.reduce((latest, event) => (event.type === "meta" ? latest : Math.max(latest, event.atMs)), 0);

/** Undefined if the times of the history are milliseconds. */
export const ownTimesOf = ([first]: readonly (HistoryEvent | ShownEvent)[]): readonly number[] | undefined =>
  first?.type === "meta" ? first.ownTimes : undefined;
