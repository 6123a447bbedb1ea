/*
 * Checks Jepsen's transactions: list-append, with steps `[:append key item]` and `[:r key items]`, and rw-register, with
 * `[:w key value]` and `[:r key value]`.
 */
import { shellWord } from "../../../core/text.ts";
import { never } from "../../history/operations.ts";
import { type EdnValue, nil } from "../../history/text/edn-values.ts";
import { shorten } from "../../history/text/records.ts";
import { excerptOf } from "../../workload/texts.ts";
import { checkIsolation } from "../../workload/transactions/isolation/isolation.ts";
import type { IsolationLevel } from "../../workload/transactions/isolation/levels.ts";
import { groupsOf, type TransactionHistory, TransactionTable } from "../../workload/transactions/isolation/table.ts";
import { checkIndependentKeys } from "../order/search/independent-keys.ts";
import { anyValue, noChange } from "../order/search/key-operation.ts";
import type { DescribedOperation } from "../order/search/one-key.ts";
import { type CheckResult, resultOfJudgement, unknownResult } from "../verdict.ts";
import type { JepsenCalls } from "./calls.ts";
import { StepReader } from "./steps.ts";

type TransactionWorkload = "list-append" | "rw-register";

/** A history that only reads is told by its answers. @throws FormatError for a step that the workload lacks */
export function transactionWorkloadOf(calls: JepsenCalls, given: TransactionWorkload | undefined): TransactionWorkload {
  const { values } = calls;
  const reader = new StepReader(values);
  const firstWith = (has: (step: EdnValue) => boolean) =>
    calls.find((at) => values.itemsOf(stepsOf(calls, at)).some(has));
  const writer = firstWith((step) => (reader.kindOf(step) ?? "read") !== "read");
  const isOfList =
    writer === undefined
      ? firstWith((step) => values.kindOf(reader.valueOf(step)) === "sequence") !== undefined
      : values.itemsOf(stepsOf(calls, writer)).some((step) => reader.kindOf(step) === "append");
  const workload = given ?? (isOfList ? "list-append" : "rw-register");
  const [write, example] =
    workload === "list-append"
      ? ["append", "[:append key item] or [:r key [items]]"]
      : ["write", "[:w key value] or [:r key value]"];
  const fits = (step: EdnValue): boolean =>
    reader.kindOf(step) === "read"
      ? write === "write" || ["nil", "sequence"].includes(values.kindOf(reader.valueOf(step)))
      : reader.kindOf(step) === write;
  const isWrite = (step: EdnValue): boolean => reader.kindOf(step) !== "read" && reader.valueOf(step) !== nil;
  const expected = `a transaction of ${workload} with steps ${example}`;
  for (let index = 0; index < calls.length; index++) {
    const steps = stepsOf(calls, index);
    const wrong = values.kindOf(steps) === "sequence" ? values.itemsOf(steps).find((step) => !fits(step)) : steps;
    if (wrong !== undefined) throw calls.wrongValue(index, wrong, expected);
    const [asked, answered] = [values.itemsOf(calls.request(index)), values.itemsOf(steps)];
    const changed = asked.find((step) => isWrite(step) && !answered.includes(step));
    if (changed === undefined) continue;
    if (!fits(changed)) throw calls.wrongValue(index, changed, expected);
    throw calls.errorAt(index, "return", `an answer with the step ${shorten(values.text(changed))} of its call`);
  }
  return workload;
}

/** Only an answer has the values of the reads. */
const stepsOf = (calls: JepsenCalls, index: number): EdnValue =>
  calls.answer(index) === nil ? calls.request(index) : calls.answer(index);

interface Options {
  readonly workload: TransactionWorkload;
  readonly level: IsolationLevel | undefined;
  readonly initial: EdnValue | undefined;
  readonly stepsMax: number;
}

/** A history does not record the value with which its test created the registers. So a value without a write is also tried as that. */
export function checkTransactions(calls: JepsenCalls, options: Options): CheckResult {
  const result = checkWith(calls, options);
  const invented = result.violations.find(({ rule }) => rule === "invented-value");
  if (invented === undefined || options.workload !== "rw-register" || options.initial !== undefined) return result;
  const { table } = historyOf(calls, nil);
  const textOf = (step: number): string => `${table.keys[step]} ${table.valueAt(step)}`;
  const written = new Set(table.keys.flatMap((_, step) => (table.isWrite[step] ? textOf(step) : [])));
  const read = table.values.findIndex((value, step) => value !== nil && !written.has(textOf(step)));
  const [initial, calledAt] = [table.valueAt(read), table.calls[table.ownerOf(read)] ?? 0];
  const isOverwritten = table.keys.some(
    (key, step) =>
      key === table.keys[read] && table.isWrite[step] && (table.returns[table.ownerOf(step)] ?? never) < calledAt,
  );
  if (isOverwritten || checkWith(calls, { ...options, initial }).verdict === "violated") return result;
  const remedy = `if the test begins with that value, give --initial-value ${shellWord(calls.values.text(initial))}`;
  return unknownResult(result.name, result.judged, `${invented.text.split(". ")[0]}; ${remedy}`);
}

function checkWith(calls: JepsenCalls, { workload, level, initial = nil, stepsMax }: Options): CheckResult {
  const name = "transactions";
  const history = historyOf(calls, workload === "list-append" ? undefined : initial);
  const promised = level ?? (calls.hasOnlyReturns ? "serializable" : "strict-serializable");
  const result = resultOfJudgement(name, checkIsolation(history, promised));
  if (result.verdict !== "holds") return result;
  if (promised === "strict-serializable" && calls.hasOnlyReturns) {
    return unknownResult(
      name,
      result.judged,
      "the history has no :invoke, so it shows no real time; give --level serializable",
    );
  }
  if (promised === "strict-serializable" && workload === "rw-register") {
    const ofKeys = checkEachRegister(calls, history, initial, stepsMax);
    if (ofKeys.verdict !== "holds") return { ...ofKeys, name };
  }
  return result.judged > 0
    ? result
    : unknownResult(name, 0, "no transaction read a write of another one, so no order could have been wrong");
}

/** @param initial of each register; undefined: the keys are lists */
function historyOf(calls: JepsenCalls, initial: EdnValue | undefined): TransactionHistory {
  const { values } = calls;
  const reader = new StepReader(values);
  const table = new TransactionTable();
  const keys: (readonly [group: EdnValue, key: EdnValue])[] = [];
  /** By the key of jepsen.independent, and then by the key of the step. */
  const numbers = new Map<EdnValue, Map<EdnValue, number>>();
  for (let index = 0; index < calls.length; index++) {
    const [outcome, group] = [calls.outcome(index), calls.key(index)];
    const call = calls.hasOnlyReturns ? -1 : calls.call(index);
    table.begin({
      outcome: outcome === "ok" ? "ok" : outcome === "fail" ? "failed" : "unknown",
      call,
      ret: calls.ret(index),
    });
    const ofGroup = numbers.get(group) ?? new Map<EdnValue, number>();
    if (ofGroup.size === 0) numbers.set(group, ofGroup);
    for (const step of values.itemsOf(stepsOf(calls, index))) {
      const [isWrite, key] = [reader.kindOf(step) !== "read", values.itemOf(step, 1)];
      if (!ofGroup.has(key)) ofGroup.set(key, keys.push([group, key]) - 1);
      if (isWrite || calls.answer(index) !== nil) table.step(isWrite, ofGroup.get(key) ?? 0, reader.valueOf(step));
    }
  }
  const textOf = (value: EdnValue): string => shorten(values.text(value));
  const itemsText = (list: EdnValue, positions?: readonly number[]): string =>
    `[${excerptOf(values.itemsOf(list), textOf, positions).join(" ")}]`;
  const readText = initial === undefined ? itemsText : textOf;
  return {
    table,
    data: initial === undefined ? { itemsOf: (list) => values.itemsOf(list) } : { initial },
    idOf: (index) => calls.id(index),
    nameOf: (index) => calls.place(index),
    stepTextsOf: (index) =>
      Array.from(values.itemsOf(stepsOf(calls, index)), (step) => {
        const [kind, key, value] = [reader.kindOf(step), textOf(values.itemOf(step, 1)), reader.valueOf(step)];
        if (kind !== "read") return `${kind} ${textOf(value)} to ${key}`;
        return calls.answer(index) === nil ? `read ${key}` : `read ${key} → ${readText(value)}`;
      }),
    keyText: (key) =>
      `key ${keys[key]?.flatMap((part, at) => (at === 0 && part === nil ? [] : textOf(part))).join("/")}`,
    writtenText: textOf,
    readText,
  };
}

/**
 * Real time orders the writes of a register, which no read shows. If the transactions are strictly serializable, each key
 * is linearizable with their first reads and last writes.
 */
function checkEachRegister(
  calls: JepsenCalls,
  history: TransactionHistory,
  initial: EdnValue,
  stepsMax: number,
): CheckResult {
  const { table } = history;
  const keyCount = table.keys.reduce((count, key) => Math.max(count, key + 1), 0);
  const { starts, positions } = groupsOf(table.keys, keyCount);
  const operationsOf = (steps: Int32Array): DescribedOperation[] => {
    const operations = new Map<number, DescribedOperation>();
    for (const step of steps) {
      const [index, value, isWrite] = [table.ownerOf(step), table.valueAt(step), table.isWrite[step]];
      if (table.outcomes[index] === "failed") continue;
      const { before = isWrite ? anyValue : ({ type: "is", value } as const), change = noChange } =
        operations.get(index) ?? {};
      operations.set(index, {
        ...{ id: calls.id(index), call: calls.call(index), ret: table.returns[index] ?? never, before },
        change: isWrite ? { type: "set", value } : change,
        get text() {
          return `${history.stepTextsOf(index).join("; ")} (${calls.place(index)})`;
        },
      });
    }
    return [...operations.values()];
  };
  const keys = Array.from({ length: keyCount }, (_, key) => {
    const steps = positions.subarray(starts[key], starts[key + 1]);
    return { name: history.keyText(key), size: steps.length, operations: () => operationsOf(steps) };
  });
  return checkIndependentKeys({ initial, keys, textOf: (value) => history.readText(Number(value)) }, stepsMax);
}
