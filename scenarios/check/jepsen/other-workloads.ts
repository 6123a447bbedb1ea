/*
 * Recognizes workloads that no check can judge, and names them. Some use the same names for their operations as a
 * register or a set. A check would report violations in them that are none.
 */
import { type EdnKind, type EdnValue, type EdnValues, nil } from "../../history/text/edn-values.ts";
import { shorten, UnsupportedHistory } from "../../history/text/records.ts";
import type { JepsenCalls } from "./calls.ts";

const supported =
  "faultline checks registers, texts, sets, counters, banks, locks, and transactions of lists or registers";

const workloadNames = new Map(
  Object.entries({
    "a queue": ["enqueue", "dequeue", "drain"],
    "unique ids": ["generate"],
    "a broadcast": ["broadcast"],
    "an echo": ["echo"],
    "a Kafka log": ["send", "poll", "assign", "subscribe"],
    "the watch workload": ["watch", "final-watch"],
  }).flatMap(([workload, names]) => names.map((name) => [name, workload] as const)),
);

/** The error for a call whose operation belongs to no known workload. */
export function unknownOperation(calls: JepsenCalls, index: number): UnsupportedHistory {
  const name = calls.name(index);
  if (calls.f(index) === nil)
    return new UnsupportedHistory(`an operation without :f (${calls.place(index)})`, supported);
  const workload =
    name === "txn" ? "transactions without the steps :r, :w and :append" : (workloadNames.get(name) ?? "operations");
  return new UnsupportedHistory(`${workload} (:${name} in ${calls.place(index)})`, supported);
}

/** @throws UnsupportedHistory if the calls have the names of a register's operations, but not their values */
export function refuseOtherRegisters(calls: JepsenCalls, isRead: (index: number) => boolean): void {
  const { values } = calls;
  const textOf = (value: EdnValue): string => shorten(values.text(value));
  const refuse = (index: number, why: string): never => {
    const what = `:${calls.name(index)} ${textOf(calls.request(index))} returns ${textOf(calls.answer(index))}`;
    throw new UnsupportedHistory(
      `a workload that is no plain register (${what} in ${calls.place(index, "return")}${why})`,
      `${supported}; if it is a register, give --workload register, and for the reads of a bank --workload bank`,
    );
  };
  const changed = calls.find((index) => {
    const [request, answer] = [calls.request(index), calls.answer(index)];
    return request !== answer && answer !== nil && request !== nil && !hasBlank(values, request);
  });
  if (changed !== undefined) refuse(changed, "");
  const written = new Set<EdnKind>();
  const cas = values.atom(":cas");
  for (let index = 0; index < calls.length; index++) {
    if (isRead(index)) continue;
    const value = calls.written(index);
    written.add(values.kindOf(calls.f(index) === cas && values.isTuple(value, 2) ? values.itemOf(value, 1) : value));
  }
  const shows = (index: number): boolean => isRead(index) && calls.answer(index) !== nil;
  const first = calls.find(shows);
  const kind = first === undefined ? "nil" : values.kindOf(calls.answer(first));
  if (first === undefined || kind === "atom" || kind === "string") return;
  // If all reads agree and nothing is written, this may be the initial value. The balances of a bank do not agree.
  const differs = (index: number): boolean => shows(index) && calls.answer(index) !== calls.answer(first);
  if (written.size === 0 && calls.find(differs) === undefined) return;
  const fitting = calls.find((index) => shows(index) && written.has(values.kindOf(calls.answer(index))));
  if (fitting === undefined) refuse(first, `, and no write has a ${kind} as its value`);
}

/** True for `[from nil]`, which a client completes when it returns. */
const hasBlank = (values: EdnValues, value: EdnValue): boolean =>
  values.isTuple(value, 2) && values.itemOf(value, 1) === nil && values.itemOf(value, 0) !== nil;

/** @throws UnsupportedHistory if a read of a set returns something else */
export function refuseOtherSets(calls: JepsenCalls, isRead: (index: number) => boolean): void {
  const { values } = calls;
  const kindAt = (index: number): EdnKind => values.kindOf(calls.answer(index));
  const other = calls.find((index) => isRead(index) && !["nil", "set", "sequence"].includes(kindAt(index)));
  if (other === undefined) return;
  const what = `:read returns ${shorten(values.text(calls.answer(other)))} in ${calls.place(other, "return")}`;
  throw new UnsupportedHistory(
    `a workload that is no plain set (${what})`,
    "a read of a set must return a set, vector or list",
  );
}

/** Clojure prints these for an object without a readable form, and for the rest of a long collection. */
const placeholders = ["#object", "..."];

/** @throws UnsupportedHistory if a value that a check needs was not printed in full */
export function refusePlaceholders(calls: JepsenCalls): void {
  const { values } = calls;
  const present = placeholders.filter((token) => values.mentions(token)).map((token) => values.atom(token));
  if (present.length === 0) return;
  const has = (value: EdnValue): boolean => present.includes(value) || (value < nil && values.itemsOf(value).some(has));
  const index = calls.find((at) => has(calls.request(at)) || has(calls.answer(at)));
  if (index === undefined) return;
  throw new UnsupportedHistory(
    `a value that Clojure did not print in full (${calls.place(index, has(calls.request(index)) ? "call" : "return")})`,
    "record plain data instead of objects, and leave *print-length* unset",
  );
}
