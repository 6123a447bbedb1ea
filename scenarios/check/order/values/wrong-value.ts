/*
 * Explains the operation at which the legal order of one key ends: the values that it could have found, and the writes
 * behind those and behind the value that it did find.
 */
import { never } from "../../../history/operations.ts";
import { differingPart, looksAlike } from "../../../workloads/texts.ts";
import {
  asPossible,
  lastPeriodOf,
  oneOfText,
  outputsShownMax,
  overlapRemark,
  relatedCallsOf,
  type WrongAnswer,
  withOverlap,
} from "../../../workloads/wrong-answer.ts";
import { CompiledKey } from "./compiled-key.ts";
import { ConfigurationSet } from "./configurations.ts";
import { changed, fits, type KeyOperation, type KeyValue, noChange } from "./key-operation.ts";
import { searchKey } from "./key-search.ts";

type Operation = KeyOperation & { readonly id: number };

export interface KeyOrder {
  /** Names the key. */
  readonly name: string;
  /** All operations of the key, sorted by call. */
  readonly operations: readonly Operation[];
  /** A legal order of all that returned before the wrong one. */
  readonly order: readonly Operation[];
  readonly initial: KeyValue;
  readonly textOf: (value: KeyValue) => string;
  readonly bytesOf: (value: KeyValue) => string;
}

/** A search for another value may reorder so many operations. */
const reorderedMax = 64;
const candidatesMax = 24;
const stepsEach = 5_000;

/** Undefined if the searches for a right value reach their limit. */
export function wrongValueOf(wrong: Operation, key: KeyOrder): WrongAnswer | undefined {
  const { name, operations, order, initial, textOf, bytesOf } = key;
  const values = [initial];
  for (const { change } of order) values.push(changed(change, values.at(-1)));
  const legal = legalValuesOf(wrong, key, values);
  const { before, change } = wrong;
  if (legal.length === 0 || before.type === "any") return undefined;
  const writes = operations.filter((it) => it !== wrong && it.change.type !== "none" && it.call < wrong.ret);
  const writerOf = (value: KeyValue) =>
    lastPeriodOf(order, values, (it) => it === value)?.began ??
    writes.findLast((it) => it.change.type === "set" && it.change.value === value);
  const found = lastPeriodOf(order, values, (value) => fits(before, value));
  const isRead = before.type === "is" && change.type === "none";
  const overlaps = ({ call, ret }: Operation): boolean => call < wrong.ret && wrong.call < ret && ret < never;
  const sources = [
    [
      found?.began ?? (before.type === "is" ? writerOf(before.value) : undefined),
      isRead ? "the source of the received value" : "after which the received answer was right",
    ],
    [found?.ended, isRead ? "which replaces the received value" : "after which the received answer is wrong"],
    ...legal.slice(0, 2).map((value) => [writerOf(value), "the source of an expected value"] as const),
  ] as const;
  const related = relatedCallsOf([
    ...sources.map(
      ([it, remark]) =>
        [it, it?.ret === never ? asPossible(remark) : it && overlaps(it) ? withOverlap(remark) : remark] as const,
    ),
    ...writes
      .filter(overlaps)
      .slice(-2)
      .map((it) => [it, overlapRemark] as const),
  ]);
  const beside = (value: KeyValue, other: KeyValue): string =>
    textOf(value) + (looksAlike(textOf(value), textOf(other)) ? differingPart(bytesOf(value), bytesOf(other)) : "");
  const right = oneOfText(legal.map((value) => beside(value, before.value)));
  if (isRead) return { call: wrong.id, expected: right, received: beside(before.value, legal[0]), related };
  const received = `an answer that needs ${before.type === "is" ? "" : "another value than "}${beside(before.value, legal[0])}`;
  return { call: wrong.id, expected: `an answer that fits the state of ${name}: ${right}`, received, related };
}

/** The values that a read in place of the wrong operation could have returned. A search proves each one. */
function legalValuesOf(wrong: Operation, { operations, order }: KeyOrder, values: readonly KeyValue[]): KeyValue[] {
  const from = Math.max(0, order.length - reorderedMax);
  const fixed = new Set(order.slice(0, from));
  const known = operations
    .filter((it) => it.call < wrong.ret && !fixed.has(it) && (it.ret <= wrong.ret || it.change.type !== "none"))
    .map(({ call, ret, before, change }) => ({ call, ret: ret > wrong.ret ? never : ret, before, change }));
  const last = values.at(-1);
  const written = known.map(({ change }) => changed(change, last)).reverse();
  const candidates = [...new Set([last, ...values.slice(from).slice(-8).reverse(), ...written])];
  const tried = new ConfigurationSet();
  const isLegal = (value: KeyValue): boolean => {
    const read = { call: wrong.call, ret: wrong.ret, before: { type: "is", value }, change: noChange } as const;
    const corrected = new CompiledKey(known.map((it) => (it.ret === wrong.ret && it.call === wrong.call ? read : it)));
    return (
      !fits(wrong.before, value) && searchKey(corrected, values[from], { steps: stepsEach, tried }).type === "order"
    );
  };
  return Iterator.from(candidates.slice(0, candidatesMax))
    .filter(isLegal)
    .take(outputsShownMax + 1)
    .toArray();
}
