/*
 * What the reads of a run show about the time at which a write was lost.
 */
import type { HistoryEvent } from "../../history/history.ts";
import { operationsIn } from "./circumstances.ts";

export interface Sightings {
  /** The call of the last read that has the value. Negative infinity if there is none. */
  readonly seenMs: number;
  /** The answer of the first linearizable read after that which lacks it as the final read does. Infinite if there is none. */
  readonly missedMs: number;
}

/** @param write the id of an acknowledged call. Only a put has sightings */
export function sightingsOf(history: readonly HistoryEvent[], write: number): Sightings {
  const calls = new Map(history.filter((event) => event.type === "call").map((call) => [call.id, call]));
  const operation = calls.get(write)?.operation;
  const put = operation && operationsIn(operation).find((it) => it.op === "put");
  const returns = history.filter((event) => event.type === "return");
  const acknowledgedMs = returns.find(({ id }) => id === write)?.atMs ?? Infinity;
  const reads = returns.flatMap((returned) => {
    const call = calls.get(returned.id);
    if (call?.operation.op !== "range" || returned.outcome !== "ok" || returned.answer.op !== "range") return [];
    const { key, revision, rangeEnd, serializable } = call.operation;
    if (key !== put?.key || revision !== undefined || rangeEnd !== undefined || call.atMs < acknowledgedMs) return [];
    return { fromMs: call.atMs, toMs: returned.atMs, value: returned.answer.kvs[0]?.value, serializable };
  });
  const seenMs = reads.findLast(({ value }) => value === put?.value)?.fromMs ?? -Infinity;
  const missed = reads.find((it) => !it.serializable && it.fromMs > seenMs && it.value === reads.at(-1)?.value);
  return { seenMs, missedMs: missed?.toMs ?? Infinity };
}
