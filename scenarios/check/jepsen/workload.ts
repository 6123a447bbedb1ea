/*
 * Finds out which workload a Jepsen history has, from the names of its operations and the form of their values. Each
 * workload can have many keys: in `:key`, or as `[key value]` of jepsen.independent.
 */

import { type EdnValue, nil } from "../../history/text/edn-values.ts";
import { FormatError } from "../../history/text/records.ts";
import type { JepsenCalls } from "./calls.ts";
import { refuseOtherRegisters, refuseOtherSets, refusePlaceholders, unknownOperation } from "./other-workloads.ts";
import { StepReader } from "./steps.ts";
import { integerOf, requireSums } from "./sums.ts";
import { transactionWorkloadOf } from "./transactions.ts";

/** Only the user can tell an eventual workload from its strict form. */
export const workloadNames = [
  ...(["register", "versioned-register", "text", "set", "eventual-set"] as const),
  ...(["counter", "eventual-counter", "bank", "mutex", "list-append", "rw-register"] as const),
];
export type Workload = (typeof workloadNames)[number];

const ofCounter = ["read", "add", "increment", "decrement", "incr", "decr", "inc", "dec"];

const operationsOf: { readonly [Name in Workload]: readonly (readonly string[])[] } = {
  register: [
    ["read", "write", "cas"],
    ["get", "put", "cas"],
  ],
  "versioned-register": [["read", "write", "cas"]],
  text: [["get", "put", "append"]],
  set: [["read", "add"]],
  "eventual-set": [["read", "add"]],
  counter: [ofCounter],
  "eventual-counter": [ofCounter],
  bank: [["read", "transfer"]],
  mutex: [["acquire", "release"]],
  // Their values tell them, whatever their operation is called.
  "list-append": [],
  "rw-register": [],
};

/** Returns a test for the calls that only read. */
export function readTestOf(calls: JepsenCalls): (index: number) => boolean {
  const [read, get] = [calls.values.atom(":read"), calls.values.atom(":get")];
  return (index) => calls.f(index) === read || calls.f(index) === get;
}

/**
 * Returns the workload, and takes the keys out of the values of the calls.
 *
 * @param given what the user says
 * @throws FormatError or UnsupportedHistory
 */
export function workloadOf(calls: JepsenCalls, given: Workload | undefined): Workload {
  if (calls.length === 0) throw new FormatError(1, "at least one operation of a client");
  const firstCalls = firstCallsOf(calls);
  const reader = new StepReader(calls.values);
  const hasSteps = (index: number): boolean => reader.isTransaction(calls.request(index));
  // The first transactions may be empty.
  const isOfSteps =
    firstCalls.some(hasSteps) || (["txn", "nil"].includes(calls.name(0)) && calls.find(hasSteps) !== undefined);
  if (given === "list-append" || given === "rw-register" || (given === undefined && isOfSteps)) {
    refusePlaceholders(calls);
    const isStep = (index: number): boolean =>
      reader.kindOf(calls.values.itemsOf(calls.request(index))[0] ?? nil) !== undefined;
    if (calls.find(isStep) === undefined && hasKeysInValues(calls)) calls.splitKeys();
    return transactionWorkloadOf(calls, given);
  }
  const possible = workloadsWith(calls, firstCalls, given === undefined ? workloadNames : [given]);
  refusePlaceholders(calls);
  if (hasKeysInValues(calls)) calls.splitKeys();
  const workload = given ?? byValues(calls, possible);
  const isRead = readTestOf(calls);
  if (workload === "set" || workload === "eventual-set") refuseOtherSets(calls, isRead);
  if (workload === "register" && given === undefined) refuseOtherRegisters(calls, isRead);
  if (workload === "counter" || workload === "eventual-counter" || workload === "bank") requireSums(calls, workload);
  requireForms(calls, workload);
  return workload;
}

/** Returns the first call of each operation. */
function firstCallsOf(calls: JepsenCalls): number[] {
  const first = new Map<EdnValue, number>();
  for (let index = 0; index < calls.length; index++) if (!first.has(calls.f(index))) first.set(calls.f(index), index);
  return [...first.values()];
}

/** Returns those of the workloads that have all of these operations. */
function workloadsWith(calls: JepsenCalls, firstCalls: readonly number[], workloads: readonly Workload[]): Workload[] {
  const known = Object.values(operationsOf).flat(2);
  const unknown = firstCalls.find((index) => !known.includes(calls.name(index)));
  if (unknown !== undefined) throw unknownOperation(calls, unknown);
  const having = (some: readonly number[]): Workload[] =>
    workloads.filter((name) => operationsOf[name].some((all) => some.every((at) => all.includes(calls.name(at)))));
  const other = firstCalls.find((_, count) => having(firstCalls.slice(0, count + 1)).length === 0);
  if (other === undefined) return having(firstCalls);
  const earlier = firstCalls.find((index) => having([index, other]).length === 0) ?? 0;
  const expected =
    workloads.length === 1
      ? `an operation of the workload ${workloads[0]}`
      : `the same kind of operations as :${calls.name(earlier)} in ${calls.place(earlier)}`;
  throw calls.errorAt(other, "call", `${expected}, got :${calls.name(other)}`);
}

/** True if every call has `[key value]`, and every answer repeats the key. */
function hasKeysInValues(calls: JepsenCalls): boolean {
  const { values } = calls;
  const cas = values.atom(":cas");
  const lacksKey = (index: number): boolean => {
    const [request, answer] = [calls.request(index), calls.answer(index)];
    if (calls.key(index) !== nil || !values.isTuple(request, 2) || values.itemOf(request, 0) === nil) return true;
    if (calls.f(index) === cas && values.kindOf(values.itemOf(request, 1)) !== "sequence") return true;
    return answer !== nil && !(values.isTuple(answer, 2) && values.itemOf(answer, 0) === values.itemOf(request, 0));
  };
  return calls.find(lacksKey) === undefined;
}

function byValues(calls: JepsenCalls, possible: readonly Workload[]): Workload {
  const { values } = calls;
  const isRead = readTestOf(calls);
  const [only, other] = possible;
  if (only !== undefined && other === undefined) return only;
  if (possible.includes("counter") && !possible.includes("set")) return "counter";
  if (!possible.includes("register") && possible.includes("counter") && isOfCounter(calls)) return "counter";
  if (possible.includes("bank") && showsBalances(calls)) return "bank";
  // A client cannot know the version when it calls, so each call has nil in its place.
  const lacksVersion = (index: number): boolean =>
    !values.isTuple(calls.request(index), 2) || values.itemOf(calls.request(index), 0) !== nil;
  if (possible.includes("versioned-register") && calls.find(lacksVersion) === undefined) return "versioned-register";
  if (possible.includes("text") && firstWithoutText(calls) === undefined) return "text";
  // Both registers and sets have reads. If nothing else was called, the answers tell.
  const showsNoSet = (index: number): boolean => !isRead(index) || values.text(calls.answer(index)) !== "#{}";
  return possible.includes("register") && calls.find(showsNoSet) !== undefined ? "register" : "set";
}

/** For a history with only reads: whether one of them returns a map from several accounts to integers. */
function showsBalances(calls: JepsenCalls): boolean {
  const { values } = calls;
  const isOfBank = (answer: EdnValue): boolean =>
    values.kindOf(answer) === "map" &&
    values.itemsOf(answer).length >= 4 &&
    values.itemsOf(answer).every((item, at) => at % 2 === 0 || integerOf(calls, item) !== undefined);
  return calls.find((index) => isOfBank(calls.answer(index))) !== undefined;
}

/** Sets have the same operations. Without an answered read, only the adds tell: those of a set are all different. */
function isOfCounter(calls: JepsenCalls): boolean {
  const isRead = readTestOf(calls);
  const read = calls.find((index) => isRead(index) && calls.answer(index) !== nil);
  if (read !== undefined) return integerOf(calls, calls.answer(read)) !== undefined;
  const adds = [...calls.byKey.values()][0]?.filter((index) => !isRead(index)).map(calls.request) ?? [];
  return new Set(adds).size < adds.length && adds.every((amount) => integerOf(calls, amount) !== undefined);
}

function firstWithoutText(calls: JepsenCalls): number | undefined {
  const isText = (value: EdnValue): boolean => value === nil || calls.values.kindOf(value) === "string";
  return calls.find((index) => !isText(calls.written(index)));
}

/** @throws FormatError for a value that the operation cannot have in this workload */
function requireForms(calls: JepsenCalls, workload: Workload): void {
  const { values } = calls;
  const cas = values.atom(":cas");
  const refuse = (form: string, wrong: number | undefined): void => {
    if (wrong !== undefined) throw calls.wrongValue(wrong, calls.written(wrong), form);
  };
  const firstWithout = (has: (value: EdnValue, f: EdnValue) => boolean): number | undefined =>
    calls.find((index) => calls.outcome(index) !== "fail" && !has(calls.written(index), calls.f(index)));
  if (workload === "text") refuse("a string", firstWithoutText(calls));
  if (workload === "register")
    refuse(
      '"[from to]"',
      firstWithout((value, f) => f !== cas || values.isTuple(value, 2)),
    );
  if (workload !== "versioned-register") return;
  const isVersioned = (value: EdnValue, f: EdnValue): boolean =>
    values.isTuple(value, 2) &&
    values.itemOf(value, 0) >= nil &&
    (f !== cas || values.isTuple(values.itemOf(value, 1), 2));
  refuse('"[version value]" or "[version [from to]]"', firstWithout(isVersioned));
}
