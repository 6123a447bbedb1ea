/*
 * Finds out which workload a Jepsen history has, from the names of its operations and the form of their values. Each
 * workload can have many keys: in `:key`, or as `[key value]` of jepsen.independent.
 */
import { type EdnValue, nil } from "../../history/text/edn-values.ts";
import { FormatError, shorten } from "../../history/text/records.ts";
import type { JepsenCalls } from "./calls.ts";
import {
  refuseOtherRegisters,
  refuseOtherSets,
  refusePlaceholders,
  refuseTransactions,
  unknownOperation,
} from "./other-workloads.ts";

/** Only the user can tell "eventual-set" from "set". */
export const workloadNames = ["register", "versioned-register", "text", "set", "eventual-set"] as const;
export type Workload = (typeof workloadNames)[number];

const operationsOf: { readonly [Name in Workload]: readonly (readonly string[])[] } = {
  register: [
    ["read", "write", "cas"],
    ["get", "put", "cas"],
  ],
  "versioned-register": [["read", "write", "cas"]],
  text: [["get", "put", "append"]],
  set: [["read", "add"]],
  "eventual-set": [["read", "add"]],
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
  if (given === undefined) for (const index of firstCalls) refuseTransactions(calls.values, calls.request(index));
  const possible = workloadsWith(calls, firstCalls, given === undefined ? workloadNames : [given]);
  refusePlaceholders(calls);
  if (hasKeysInValues(calls)) calls.splitKeys();
  const workload = given ?? byValues(calls, possible);
  const isRead = readTestOf(calls);
  if (workload === "set" || workload === "eventual-set") refuseOtherSets(calls, isRead);
  if (workload === "register" && given === undefined) refuseOtherRegisters(calls, isRead);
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
  throw new FormatError(calls.line(other), `${expected}, got :${calls.name(other)}`);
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
  // A client cannot know the version when it calls, so each call has nil in its place.
  const lacksVersion = (index: number): boolean =>
    !values.isTuple(calls.request(index), 2) || values.itemOf(calls.request(index), 0) !== nil;
  if (possible.includes("versioned-register") && calls.find(lacksVersion) === undefined) return "versioned-register";
  if (possible.includes("text") && (possible.length === 1 || firstWithoutText(calls) === undefined)) return "text";
  // Both registers and sets have reads. If nothing else was called, the answers tell.
  const showsNoSet = (index: number): boolean => !isRead(index) || values.text(calls.answer(index)) !== "#{}";
  return possible.includes("register") && calls.find(showsNoSet) !== undefined ? "register" : "set";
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
    if (wrong === undefined) return;
    throw new FormatError(calls.line(wrong), `${form}, got ${shorten(values.text(calls.written(wrong)))}`);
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
