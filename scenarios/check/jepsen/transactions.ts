/*
 * Checks Jepsen's transactions: list-append, with steps `[:append key item]` and `[:r key items]`, and rw-register, with
 * `[:w key value]` and `[:r key value]`.
 */
import { shellWord } from "../../../core/text.ts";
import { never } from "../../history/operations.ts";
import { type EdnValue, nil } from "../../history/text/edn-values.ts";
import { shorten } from "../../history/text/records.ts";
import { excerptOf } from "../../workloads/texts.ts";
import { type Attempt, partsOfAttempts, readersOfWrittenKeys } from "../../workloads/transactions/commits.ts";
import { wordsOf } from "../../workloads/transactions/isolation/explain.ts";
import { checkIsolation } from "../../workloads/transactions/isolation/isolation.ts";
import { type LevelName, levelNamed, levels } from "../../workloads/transactions/isolation/levels.ts";
import { type TransactionHistory, TransactionTable } from "../../workloads/transactions/isolation/table.ts";
import { type CheckResult, lackingResult, resultOfJudgement, unknownResult } from "../verdict.ts";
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
  const expected = `a transaction of ${workload} with steps ${example}`;
  for (let index = 0; index < calls.length; index++) {
    const request = calls.request(index);
    for (const steps of new Set([stepsOf(calls, index), ...(request === nil ? [] : [request])])) {
      const wrong = values.kindOf(steps) === "sequence" ? values.itemsOf(steps).find((step) => !fits(step)) : steps;
      if (wrong !== undefined) throw calls.wrongValue(index, wrong, expected);
    }
    if (calls.outcome(index) === "ok" && request !== nil) requireStepsOfCall(calls, reader, index);
  }
  return workload;
}

/**
 * An answer repeats the steps of its call. It may fill in the values that the call leaves nil, and reorder steps of
 * different keys. A call that only writes needs no steps in its answer.
 *
 * @throws FormatError
 */
function requireStepsOfCall(calls: JepsenCalls, reader: StepReader, index: number): void {
  const { values } = calls;
  const [asked, answered] = [values.itemsOf(calls.request(index)), values.itemsOf(calls.answer(index))];
  if (calls.answer(index) === nil && asked.every((step) => reader.kindOf(step) !== "read")) return;
  const keyOf = (step: EdnValue): EdnValue => values.itemOf(step, 1);
  const repeats = (step: EdnValue, answer: EdnValue | undefined): boolean =>
    answer !== undefined &&
    keyOf(step) === keyOf(answer) &&
    reader.kindOf(step) === reader.kindOf(answer) &&
    (reader.kindOf(step) === "read" || [nil, reader.valueOf(answer)].includes(reader.valueOf(step)));
  if (asked.length === answered.length && asked.every((step, at) => repeats(step, answered[at]))) return;
  const remedy = "make the client return the steps of its call in their order, with the values of the reads filled in";
  const refusal = (expected: string) => calls.errorAt(index, "return", `${expected}; ${remedy}`);
  const unmatched = new Map<EdnValue, EdnValue[]>();
  for (const step of Array.from(answered).reverse())
    if (unmatched.get(keyOf(step))?.push(step) === undefined) unmatched.set(keyOf(step), [step]);
  for (const step of asked) {
    if (!repeats(step, unmatched.get(keyOf(step))?.pop()))
      throw refusal(`an answer with the step ${shorten(values.text(step))} of its call`);
  }
  const [extra] = [...unmatched.values()].flat();
  if (extra !== undefined) throw refusal(`an answer without the additional step ${shorten(values.text(extra))}`);
}

/** Only an answer has the values of the reads. */
const stepsOf = (calls: JepsenCalls, index: number): EdnValue =>
  calls.answer(index) === nil ? calls.request(index) : calls.answer(index);

interface Options {
  readonly workload: TransactionWorkload;
  readonly level: LevelName | undefined;
  readonly initial: EdnValue | undefined;
  readonly stepsMax: number;
}

/** A history does not record the value with which its test created the registers. So a value without a write is also tried as that. */
export function checkTransactions(calls: JepsenCalls, options: Options): CheckResult {
  const result = checkWith(calls, options);
  const invented = result.violations.find(({ rule }) => rule === "invented-value");
  if (invented === undefined || options.workload !== "rw-register" || options.initial !== undefined) return result;
  const history = historyOf(calls, nil);
  const { table } = history;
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
  const words = wordsOf(history);
  const problem = `${words.name(read)} ${words.read(read)}, but no transaction wrote ${words.written(read)} there`;
  return unknownResult(result.name, result.judged, `${problem}; ${remedy}`);
}

function checkWith(calls: JepsenCalls, { workload, level, initial = nil, stepsMax }: Options): CheckResult {
  const name = "transactions";
  const history = historyOf(calls, workload === "list-append" ? undefined : initial);
  const promised = levelNamed(level ?? (calls.hasOnlyReturns ? "serializable" : "strict-serializable"));
  const result = resultOfJudgement(name, {
    ...checkIsolation(history, promised, stepsMax),
    ...partsOfAttempts(attemptsOf(calls)),
  });
  if (result.verdict !== "holds") return result;
  const { isolation, order } = levels[promised];
  const lacking = (what: string) => unknownResult(name, result.judged, `${what}; give --level ${isolation}`);
  if (order === "real-time" && calls.hasOnlyReturns)
    return lacking("the history has no :invoke, so it shows no real time");
  if (order === "session" && calls.lacksProcesses)
    return lacking("the history has no :process, so it shows no clients");
  return result.judged > 0 ? result : withoutSeenWrites(result, readersOfWrittenKeys([...attemptsOf(calls)]));
}

/** If more transactions miss all writes, the database may drop them. Most levels allow that, so no order shows it. */
const blindReadersMax = 8;

/** A read that misses a write is evidence too: it must come first, and two such reads are a write skew. */
function withoutSeenWrites(result: CheckResult, readers: number): CheckResult {
  const reason = "no transaction read a write of another one";
  if (readers === 0) return lackingResult(result.name, `${reason}, so no order could have been wrong`);
  if (readers > blindReadersMax) {
    return unknownResult(
      result.name,
      0,
      `${reason}, although ${readers} read such keys; the writes may have no effect`,
    );
  }
  return {
    ...result,
    judged: readers,
    untestedParts: [...(result.untestedParts ?? []), { name: "visible-writes", reason }],
  };
}

function* attemptsOf(calls: JepsenCalls): Generator<Attempt> {
  const { values } = calls;
  const reader = new StepReader(values);
  const stepOf = (step: EdnValue) => ({ isWrite: reader.kindOf(step) !== "read", key: values.itemOf(step, 1) });
  for (let index = 0; index < calls.length; index++) {
    yield {
      hasCommitted: calls.outcome(index) === "ok",
      steps: Array.from(values.itemsOf(stepsOf(calls, index)), stepOf),
    };
  }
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
    table.begin(
      {
        outcome: outcome === "ok" ? "ok" : outcome === "fail" ? "failed" : "unknown",
        call,
        ret: calls.ret(index),
      },
      calls.lacksProcesses ? undefined : calls.process(index),
    );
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
