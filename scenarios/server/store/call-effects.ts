/*
 * Finds a function of a store file whose effect the history of its trial does not show. No value is written twice, so
 * a value that a read returns, or that a successful compare-and-set has expected, names the call that wrote it.
 */
import { staleCompare } from "../../history/call-errors.ts";
import { compileHistory } from "../../history/compile-history.ts";
import type { HistoryEvent } from "../../history/history.ts";
import { listCallsOf } from "../../history/list-calls.ts";
import type { CompactHistory, Op } from "../../history/operations.ts";
import { RegisterWrites } from "../../history/register-writes.ts";
import { hasKeys, type StoreFacts } from "./facts.ts";

/** @returns the problem and its remedy; undefined if each function had its effect */
export function missingEffectOf(events: readonly HistoryEvent[], store: Pick<StoreFacts, "has">): string | undefined {
  const history = compileHistory(events);
  const ofKeys = hasKeys(store) ? missingKeyEffectOf(history, store) : undefined;
  return ofKeys ?? (store.has.includes("append") ? missingItemsOf(history) : undefined);
}

function missingItemsOf(history: CompactHistory): string | undefined {
  const reads = [...listCallsOf(history).values()].flatMap((list) => list.reads);
  if (reads.some(({ items }) => new Set(items).size > 1)) return undefined;
  const seen = reads.some(({ items }) => items.length > 0) ? "more than one item" : "an item";
  return `in the run without faults no readAll saw ${seen} that append had stored, so no check could fail; correct readAll or append, or raise failoverMs if reads lag for seconds`;
}

function missingKeyEffectOf(history: CompactHistory, { has }: Pick<StoreFacts, "has">): string | undefined {
  const writes = new RegisterWrites(history);
  const results = history.ops.flatMap(({ answer }) => (answer?.op === "txn" ? [answer.succeeded] : []));
  if (history.ops.some(({ error }) => error === staleCompare)) results.push(false);
  const never = [true, false].find((result) => has.includes("compareAndSet") && !results.includes(result));
  if (never !== undefined) {
    return `compareAndSet never returned ${never} in the run without faults; it must write only if the key has the expected value, and return whether it wrote`;
  }
  const writersSeenBy = (sighting: (op: Op) => Sighting[]) =>
    history.ops.flatMap(sighting).flatMap(({ key, value }) => {
      const op = writes.writerOf(key, value);
      return op === undefined ? [] : [{ key, op }];
    });
  const [reader, seen] = has.includes("read")
    ? ["read", writersSeenBy(readValues)]
    : ["compareAndSet", writersSeenBy(replacedValues)];
  const writers = [
    ["write", "put"],
    ["compareAndSet", "txn"],
  ] as const;
  const unseen = writers.find(([name, op]) => has.includes(name) && !seen.some((it) => it.op.step.source.op === op));
  const remedy = (writer: string): string =>
    `so no check could fail; correct ${[...new Set([reader, writer])].join(" or ")}, or raise failoverMs if reads lag for seconds`;
  if (unseen !== undefined) {
    return `in the run without faults no ${reader} saw a value that ${unseen[0]} had stored, ${remedy(unseen[0])}`;
  }
  const lastSeen = new Map(seen.map(({ key, op }) => [key, op]));
  if (seen.some(({ key, op }) => lastSeen.get(key) !== op)) return undefined;
  const writer = has.includes("write") ? "write" : "compareAndSet";
  return `in the run without faults no ${reader} saw the value of a key change, ${remedy(writer)}`;
}

interface Sighting {
  readonly key: string;
  readonly value: string;
}

const readValues = ({ answer }: Op): Sighting[] => (answer?.op === "range" ? [...answer.kvs] : []);

function replacedValues({ answer, step: { source } }: Op): Sighting[] {
  if (answer?.op !== "txn" || !answer.succeeded || source.op !== "txn") return [];
  return source.compares.flatMap(({ key, operand }) => (typeof operand === "string" ? [{ key, value: operand }] : []));
}
