/*
 * The appends and reads of a history, by list. No item is appended twice, so an item names its append. The final reads
 * and the checks use this.
 */
import type { ReadAllOperation } from "./history.ts";
import type { CompactHistory, Op } from "./operations.ts";

export interface ListRead {
  readonly op: Op;
  readonly asked: ReadAllOperation;
  readonly items: readonly string[];
}

export interface ListCalls {
  /** By item, in the order of their calls. It includes those that failed. */
  readonly appends: Map<string, Op>;
  /** Those with an answer, in the order of their returns. */
  readonly reads: ListRead[];
}

export function listCallsOf({ ops }: CompactHistory): ReadonlyMap<string, ListCalls> {
  const lists = new Map<string, ListCalls>();
  for (const op of ops) {
    const { source } = op.step;
    if (source.op !== "append" && source.op !== "readAll") continue;
    const calls: ListCalls = lists.get(source.list) ?? { appends: new Map(), reads: [] };
    lists.set(source.list, calls);
    if (source.op === "append") calls.appends.set(source.item, op);
    else if (op.answer?.op === "readAll") calls.reads.push({ op, asked: source, items: op.answer.items });
  }
  for (const { reads } of lists.values()) reads.sort((a, b) => a.op.ret - b.op.ret);
  return lists;
}

/** The appends that were acknowledged before that position, and whose items are not among these. */
export function acknowledgedWithout({ appends }: ListCalls, items: readonly string[], before: number): Op[] {
  const present = new Set(items);
  return [...appends].flatMap(([item, op]) => (op.outcome === "ok" && op.ret < before && !present.has(item) ? op : []));
}
