/*
 * Figures of a history: outcomes and latencies by kind of operation, and the longest time without an acknowledged
 * write.
 */

import type { HistoryEvent, Operation } from "../../../scenarios/history/history.ts";
import { isStoreWrite } from "../../../scenarios/workload/index.ts";
import { pairOperations, type ShownPair } from "./pairs.ts";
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
  const kinds = [...new Set(pairs.map(({ call }) => call.kind))].sort((a, b) => (a < b ? -1 : 1));
  return kinds.map((op) => {
    const mine = pairs.filter(({ call }) => call.kind === op);
    const durations: number[] = [];
    for (const { call, returned } of mine) {
      if (returned?.outcome === "ok") durations.push(returned.atMs - call.atMs);
    }
    durations.sort((a, b) => a - b);
    const at = (share: number) => durations[Math.min(durations.length - 1, Math.floor(durations.length * share))];
    return { op, p50Ms: at(0.5), p99Ms: durations.length < 100 ? undefined : at(0.99), maxMs: durations.at(-1) };
  });
}

/** True if an accepted answer may acknowledge a write. */
const writes = (operation: Operation): boolean =>
  operation.op === "txn"
    ? [...operation.success, ...operation.failure].some(writes)
    : operation.op === "put" || operation.op === "deleteRange" || isStoreWrite(operation);

/** The time of the latest event. */
export const endMsOf = (history: readonly (HistoryEvent | ShownEvent)[]): number =>
  history.reduce((latest, event) => (event.type === "meta" ? latest : Math.max(latest, event.atMs)), 0);

export interface Gap {
  readonly fromMs: number;
  readonly toMs: number;
}

/**
 * The longest time without an acknowledged write, from the first attempt to the last. An outage at the start or at the
 * end of the run counts. Undefined if no client tried to write. Pauses of the workload count too, because a history does
 * not show whether a client wanted to write.
 */
export function longestWriteGap(history: readonly HistoryEvent[]): Gap | undefined {
  const acknowledgedMs: number[] = [];
  let firstMs = Number.POSITIVE_INFINITY;
  let lastMs = 0;
  const endMs = endMsOf(history);
  for (const { call, returned } of pairOperations(history)) {
    if (!writes(call.operation)) continue;
    firstMs = Math.min(firstMs, call.atMs);
    lastMs = Math.max(lastMs, returned?.atMs ?? endMs);
    if (returned?.outcome === "ok") acknowledgedMs.push(returned.atMs);
  }
  if (firstMs === Number.POSITIVE_INFINITY) return undefined;
  acknowledgedMs.sort((a, b) => a - b);
  let longest: Gap = { fromMs: firstMs, toMs: firstMs };
  let fromMs = firstMs;
  for (const toMs of [...acknowledgedMs, lastMs]) {
    if (toMs - fromMs > longest.toMs - longest.fromMs) longest = { fromMs, toMs };
    fromMs = toMs;
  }
  return longest;
}
