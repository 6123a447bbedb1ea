/*
 * The appends and reads of a history, by list. No item is appended twice, so an item names its append. The final reads
 * and the checks use this.
 */
import { describeValue } from "../../shape.ts";
import { quoteText } from "../texts.ts";
import type { Call, Calls } from "../workload.ts";

/** What a store promises for a read of a list. */
export interface ListPromises {
  /** "client": the items of each connection are in order. "total": all are, alike in each read. Absent: a set. */
  readonly order?: "client" | "total";
  /** The read may lack recent items. */
  readonly stale?: true;
  /** The read may have an item several times. */
  readonly duplicates?: true;
}
interface ReadAllOperation extends ListPromises {
  readonly op: "readAll";
  readonly list: string;
}
/** A call of a log, a queue or a set. No item is appended twice. */
export type ListRequest = { readonly op: "append"; readonly list: string; readonly item: string } | ReadAllOperation;
export type ListAnswer =
  /** `connection` tells the clients of one member apart. */
  | { readonly op: "append"; readonly connection: number }
  | { readonly op: "readAll"; readonly items: readonly string[] };

export type ListCall = Call<ListRequest, ListAnswer>;
export type ListHistory = Calls<ListRequest, ListAnswer>;

export interface ListRead {
  readonly op: ListCall;
  readonly asked: ReadAllOperation;
  readonly items: readonly string[];
}

export interface ListCalls {
  /** By item, in the order of their calls. It includes those that failed. */
  readonly appends: Map<string, ListCall>;
  /** Those with an answer, in the order of their returns. */
  readonly reads: ListRead[];
}

export function listCallsOf(history: ListHistory): ReadonlyMap<string, ListCalls> {
  const lists = new Map<string, ListCalls>();
  for (const op of history.calls) {
    const { request } = op;
    const calls: ListCalls = lists.get(request.list) ?? { appends: new Map(), reads: [] };
    lists.set(request.list, calls);
    if (request.op === "append") calls.appends.set(request.item, op);
    else if (op.answer?.op === "readAll") calls.reads.push({ op, asked: request, items: op.answer.items });
  }
  for (const { reads } of lists.values()) reads.sort((a, b) => a.op.ret - b.op.ret);
  return lists;
}

/** The appends that were acknowledged before that position, and whose items are not among these. */
export function acknowledgedWithout(
  { appends }: ListCalls,
  items: readonly string[],
  before = Number.POSITIVE_INFINITY,
): ListCall[] {
  const present = new Set(items);
  return [...appends].flatMap(([item, op]) => (op.outcome === "ok" && op.ret < before && !present.has(item) ? op : []));
}

export const requestText = (request: ListRequest): string =>
  `${request.op === "append" ? `append ${quoteText(request.item)} to` : "read all of"} ${quoteText(request.list)}`;

/** Returns a copy, because the file may change its array later. */
export function itemsOf(result: unknown): string[] {
  const remedy = "return an array of strings, which is empty for a missing list";
  if (!Array.isArray(result)) throw new TypeError(`it returned ${describeValue(result)}; ${remedy}`);
  return Array.from(result, (item: unknown) => {
    if (typeof item === "string") return item;
    throw new TypeError(`it returned the item ${describeValue(item)}; ${remedy}`);
  });
}
