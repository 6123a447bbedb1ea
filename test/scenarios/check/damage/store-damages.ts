/*
 * Damages of a history without revisions. Each write has a value of its own, and no call deletes a key.
 */
import { compareAndSetAnswer, foundAnswer } from "../../../../scenarios/check/formats/foreign.ts";
import type { Op } from "../../../../scenarios/history/operations.ts";
import { type Damage, damage, inventedValue, ofCall, type Subject } from "./subject.ts";

/** What a put or a compare-and-set tries to write. */
function putOf({ step: { source } }: Op) {
  const put = source.op === "txn" ? source.success[0] : source;
  return put?.op === "put" ? put : undefined;
}

/** undefined: the key must be absent. */
function expectedBy({ step: { source } }: Op): string | undefined {
  const [compare] = source.op === "txn" ? source.compares : [];
  return compare?.target === "value" ? String(compare.operand) : undefined;
}

const isAcknowledged = ({ answer }: Op): boolean => answer?.op === "put" || (answer?.op === "txn" && answer.succeeded);
const isRejected = ({ answer }: Op): boolean => answer?.op === "txn" && !answer.succeeded;
const writesOf = ({ ops }: Subject, key: string | undefined): Op[] => ops.filter((op) => putOf(op)?.key === key);

/** The values that an acknowledged write has certainly replaced before that position; undefined: the absence of the key. */
function replacedBefore(subject: Subject, key: string | undefined, position: number): (string | undefined)[] {
  const writes = writesOf(subject, key).filter((op) => isAcknowledged(op) && op.ret < position);
  const replaced = writes.filter(({ ret }) => writes.some(({ call }) => call > ret));
  return writes.length === 0 ? [] : [undefined, ...replaced.map((op) => putOf(op)?.value)];
}

export const writes: readonly Damage[] = [
  ofCall("a compare-and-set succeeds on a replaced value", (op, subject) => {
    const isReplaced = isRejected(op) && replacedBefore(subject, putOf(op)?.key, op.call).includes(expectedBy(op));
    return isReplaced && [subject.answer(op, compareAndSetAnswer(true))];
  }),
  ofCall("two compare-and-sets replace the same value", (op, subject) => {
    const rivals = writesOf(subject, putOf(op)?.key).filter((it) => it.answer?.op === "txn" && it.answer.succeeded);
    const hasRival = isRejected(op) && rivals.some((it) => expectedBy(it) === expectedBy(op));
    return hasRival && [subject.answer(op, compareAndSetAnswer(true))];
  }),
  ofCall("a compare-and-set fails on the current value", (op, subject) => {
    const others = writesOf(subject, putOf(op)?.key).filter((it) => it !== op && it.outcome !== "failed");
    const writer = others.find((it) => putOf(it)?.value === expectedBy(op) && it.ret < op.call);
    const isAlone = others.every((it) => it === writer || it.ret < (writer?.call ?? 0) || it.call > op.ret);
    return isAcknowledged(op) && writer && isAlone && [subject.answer(op, compareAndSetAnswer(false))];
  }),
  ofCall("a refused write takes effect", (op, subject) => {
    const value = putOf(op)?.value;
    const isUsed = value !== undefined && subject.ops.some((it) => isAcknowledged(it) && expectedBy(it) === value);
    return isUsed && [subject.refuse(op)];
  }),
];

/** Returns the values that a read of the key must not return; undefined: no such key. */
type Wrong = (subject: Subject, key: string, read: Op) => readonly (string | undefined)[];

const valuesOf = (ops: readonly Op[]): string[] => ops.flatMap((op) => putOf(op)?.value ?? []);

const unwritten: readonly (readonly [string, Wrong])[] = [
  ["a value that no call has written", () => [inventedValue]],
  ["a value of another key", ({ ops }, key) => valuesOf(ops.filter((op) => putOf(op)?.key !== key))],
  [
    "the value of a refused write",
    (subject, key) => valuesOf(writesOf(subject, key).filter((op) => op.outcome === "failed")),
  ],
  ["the value of a rejected compare-and-set", (subject, key) => valuesOf(writesOf(subject, key).filter(isRejected))],
];
const future: readonly [string, Wrong] = [
  "a value that is written later",
  (subject, key, read) => valuesOf(writesOf(subject, key).filter(({ call }) => call > read.ret)),
];
const stale: readonly (readonly [string, Wrong])[] = [
  ["a replaced value", (subject, key, read) => replacedBefore(subject, key, read.call).slice(1)],
  ["no key after an acknowledged write", (subject, key, read) => replacedBefore(subject, key, read.call).slice(0, 1)],
];

const keyOf = ({ step: { source }, outcome }: Op): string | undefined =>
  source.op === "range" && outcome === "ok" ? source.key : undefined;

const wrongRead = ([what, wrong]: readonly [string, Wrong]): Damage =>
  ofCall(`a read returns ${what}`, (op, subject) => {
    const key = keyOf(op);
    // The last one is the nearest miss.
    const values = key === undefined ? [] : wrong(subject, key, op).slice(-1);
    return key !== undefined && values.length > 0 && [subject.answer(op, foundAnswer(key, values[0]))];
  });

export const staleReads: readonly Damage[] = [...unwritten, future].map(wrongRead);
export const reads: readonly Damage[] = [...staleReads, ...stale.map(wrongRead)];

const olderThanSeen: Wrong = (subject, key, read) => {
  const { answer } = subject.ops.findLast((op) => keyOf(op) === key && op.ret < read.call) ?? {};
  const seen = answer?.op === "range" ? answer.kvs[0]?.value : undefined;
  const values = [undefined, ...valuesOf(writesOf(subject, key))];
  return values.slice(0, values.indexOf(seen));
};
export const monotonicReads = [wrongRead(["an older value than its connection has seen", olderThanSeen])];

/** @param nodes how many of the nodes give the wrong answer */
const wrongFinalReads = ([what, wrong]: readonly [string, Wrong], nodes?: number): Damage =>
  damage(`${nodes ?? "all"} of the final reads of a key return ${what}`, (subject) => {
    const finals = subject.ops.filter(({ call }) => call > subject.positionOf("final"));
    return [...new Set(finals.flatMap((op) => keyOf(op) ?? []))].flatMap((key) => {
      const own = finals.filter((op) => keyOf(op) === key);
      const values = own[0] && writesOf(subject, key).some(isAcknowledged) ? wrong(subject, key, own[0]) : [];
      return values.map((value) => own.slice(0, nodes).map((op) => subject.answer(op, foundAnswer(key, value))));
    });
  });

export const durable: readonly Damage[] = [...stale, ...unwritten].map((wrong) => wrongFinalReads(wrong));

const replacedAtItsNode: Wrong = (subject, key) => {
  const all = writesOf(subject, key).filter(isAcknowledged);
  return valuesOf(all.filter(({ member, ret }) => all.some((later) => later.member === member && later.call > ret)));
};
export const convergence: readonly Damage[] = [
  wrongFinalReads(["a value that its own node has replaced", replacedAtItsNode]),
  wrongFinalReads(["no key", () => [undefined]]),
  ...stale.map((wrong) => wrongFinalReads(wrong, 1)),
];
