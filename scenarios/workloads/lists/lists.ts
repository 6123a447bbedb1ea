/*
 * Lists: logs, queues and sets, to which clients append items that are all different.
 */

import { listOf, name, objectOf, oneOfTexts, text, trueOrFalse, wholeNumber } from "../../shape.ts";
import { namedValue, wholeValue } from "../large-values.ts";
import { itemsText } from "../texts.ts";
import { type Awaitable, lastingPromiseOf, notFalse, type Offer, type StoreWorkload, wayOf } from "../workload.ts";
import {
  acknowledgedWithout,
  itemsOf,
  type ListAnswer,
  type ListPromises,
  type ListRequest,
  listCallsOf,
  requestText,
} from "./calls.ts";
import { checkLists } from "./check.ts";
import { finalItemsOf } from "./lost-items.ts";

export interface ListFile<Client> {
  /** Adds the item to a log, a queue or a set, which may not exist yet. The result false counts as an error. */
  append?(client: Client, list: string, item: string): Awaitable<unknown>;
  /** Returns all items, the oldest first, and removes none. A list that does not exist has no items. */
  readAll?(client: Client, list: string): Awaitable<readonly string[]>;
  /** True: `readAll` may return an item several times, for example because `append` retries. */
  readonly atLeastOnce?: boolean;
}

export const listFunctions = {
  append: { checked: (result: unknown, connection: number) => notFalse(result) ?? connection },
  readAll: { checked: itemsOf },
};

const listCount = 3;

export const lists = {
  name: "lists",
  writers: ["append"],
  needs: "append and readAll",
  promises: ["client-order", "total-order", "fresh-lists"],
  fields: { atLeastOnce: trueOrFalse },
  problemOf({ has }) {
    if (has.includes("append") === has.includes("readAll")) return undefined;
    return has.includes("append")
      ? "store.append: no call shows its items; add readAll"
      : "store.readAll: no call adds an item; add append";
  },
  checksOf: () => ["lists"],

  requestShapes: {
    append: objectOf({ op: name, list: name, item: name }),
    readAll: objectOf(
      { op: name, list: name },
      { order: oneOfTexts(["client", "total"]), stale: trueOrFalse, duplicates: trueOrFalse },
    ),
  },
  answerShapes: {
    append: objectOf({ op: name, connection: wholeNumber({ min: 0, max: Number.MAX_SAFE_INTEGER }) }),
    readAll: objectOf({ op: name, items: listOf(text) }),
  },
  plannerOf:
    (store) =>
    ({ id, isRead, large }) => {
      const list = large?.ownKey ?? `list${id % listCount}`;
      return isRead ? readOf(list, store) : { op: "append", list, item: large?.item ?? `i${id}` };
    },
  promised: (request, store) => (request.op === "append" ? request : readOf(request.list, store)),
  invocationOf(request, keyOf) {
    const list = keyOf(request.list);
    return request.op === "append"
      ? {
          method: "append",
          args: [list, wholeValue(request.item)],
          answerOf: (connection: number) => ({ op: "append", connection }),
        }
      : {
          method: "readAll",
          args: [list],
          answerOf: (items: string[]) => ({ op: "readAll", items: items.map(namedValue) }),
        };
  },
  rewritesOf: (it) =>
    it.op === "append"
      ? [{ name: it.op, key: it.list, value: it.item, ways: [wayOf((...args) => [{ method: it.op, args }])] }]
      : [],
  itemProbeOf: (list, item) => ({
    write: { method: "append", args: [list, item] },
    read: { method: "readAll", args: [list] },
    itemsIn: (items: string[]) => items,
  }),
  probesOf(key, _store, mark) {
    // Many stores have one space of names for keys and lists.
    const list = `${key}-list`;
    const append = (item: string) => ({ method: "append", args: [list, item + mark] }) as const;
    return {
      keys: [list],
      reads: [{ method: "readAll", args: [list] }],
      writes: ["1", "2"].map(append),
      rewrites: [append("5")],
    };
  },

  finalReadsOf(history, store) {
    const catchesUp = lastingPromiseOf(store) !== undefined;
    return [...listCallsOf(history)].map(([list, calls]) => ({
      request: readOf(list, store),
      isFresh: store.promises.includes("fresh-lists"),
      awaited: (answer) =>
        catchesUp && answer.op === "readAll" ? acknowledgedWithout(calls, answer.items)[0] : undefined,
    }));
  },
  finalWritesOf: finalItemsOf,
  missingEffectOf(history) {
    const reads = [...listCallsOf(history).values()].flatMap((list) => list.reads);
    if (reads.some(({ items }) => new Set(items).size > 1)) return undefined;
    const seen = reads.some(({ items }) => items.length > 0) ? "more than one item" : "an item";
    return `in the run without faults no readAll saw ${seen} that append had stored, so no check could fail; correct readAll or append, or raise failoverMs if reads lag for seconds`;
  },
  check: checkLists,

  writes: ({ op }) => op === "append",
  requestText,
  answerText: (answer) => (answer.op === "append" ? "done" : itemsText(answer.items)),
  texts: {
    meaning:
      "A read of a list returns only appended items, and keeps the store's promises about duplicates, freshness and order.",
    lack: "no read of a list returned an item, or two if their order is promised",
    reads: "reads of a list",
    writes: "appends",
  },
  harms: {
    "stale-list": "stale read",
    "lost-item": "lost write",
    "invented-item": "data appeared that no client wrote",
    "refused-item": "a refused append took effect",
    "vanished-item": "an item disappeared from a list",
    "item-order": "items are in a wrong order",
    "client-order": "items are in a wrong order",
    "diverged-lists": "reads of a list disagree",
    "duplicate-item": "a write took effect twice",
  },
} as const satisfies StoreWorkload<ListRequest, ListAnswer, keyof typeof listFunctions>;

/** A total order includes that of each client. */
export function listPromisesOf({
  promises,
  atLeastOnce,
}: Pick<Offer, "promises"> & Pick<ListFile<unknown>, "atLeastOnce">): ListPromises {
  const order = (["total", "client"] as const).find((each) => promises.includes(`${each}-order`));
  return {
    ...(order && { order }),
    ...(!promises.includes("fresh-lists") && { stale: true }),
    ...(atLeastOnce && { duplicates: true }),
  };
}

const readOf = (list: string, store: Offer): ListRequest => ({ op: "readAll", list, ...listPromisesOf(store) });
