/*
 * Finds a function of a store file whose effect the history of its trial does not show. No value is written twice, so
 * a value that a read returns, or that a successful compare-and-set has expected, names the call that wrote it.
 */
import type { Offer } from "../workload.ts";
import { staleCompare } from "./calls.ts";
import { type RegisterCall, type RegisterHistory, RegisterWrites } from "./writes.ts";

/** @returns the problem and its remedy; undefined if each function had its effect */
export function missingEffectOf(history: RegisterHistory, { has }: Offer): string | undefined {
  const writes = new RegisterWrites(history);
  const results = history.calls.flatMap(({ answer }) => (answer?.op === "txn" ? [answer.succeeded] : []));
  if (history.calls.some(({ error }) => error === staleCompare)) results.push(false);
  const never = [true, false].find((result) => has.includes("compareAndSet") && !results.includes(result));
  if (never !== undefined) {
    return `compareAndSet never returned ${never} in the run without faults; it must write only if the key has the expected value, and return whether it wrote`;
  }
  const writersSeenBy = (sighting: (op: RegisterCall) => Sighting[]) =>
    history.calls.flatMap(sighting).flatMap(({ key, value }) => {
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
  const unseen = writers.find(([name, op]) => has.includes(name) && !seen.some((it) => it.op.request.op === op));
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

const readValues = ({ answer }: RegisterCall): Sighting[] => (answer?.op === "range" ? [...answer.kvs] : []);

function replacedValues({ answer, request }: RegisterCall): Sighting[] {
  if (answer?.op !== "txn" || !answer.succeeded || request.op !== "txn") return [];
  return request.compares.flatMap(({ key, operand }) => (typeof operand === "string" ? [{ key, value: operand }] : []));
}
