/*
 * A history of Jepsen with its workload, and its check.
 */

import { unreachable } from "../../../core/index.ts";
import { never } from "../../history/operations.ts";
import { EdnReader, endOfText } from "../../history/text/edn-reader.ts";
import { type EdnValue, nil } from "../../history/text/edn-values.ts";
import { FormatError, shorten } from "../../history/text/records.ts";
import type { LevelName } from "../../workloads/transactions/isolation/levels.ts";
import { type CheckResult, lackingResult, noAnswerText } from "../verdict.ts";
import type { JepsenCalls } from "./calls.ts";
import { checkMutex } from "./mutex.ts";
import { omissionsIn, unlessOmitted } from "./omissions.ts";
import { checkRegisters } from "./registers.ts";
import { checkSets } from "./sets.ts";
import { checkBank, checkCounter, integerOf } from "./sums.ts";
import { checkTransactions } from "./transactions.ts";
import { checkVersionedRegisters } from "./versioned-registers.ts";
import { readTestOf, type Workload } from "./workload.ts";

export interface JepsenHistory {
  readonly type: "jepsen";
  readonly calls: JepsenCalls;
  readonly workload: Workload;
  /** Number of lines of a log that are not events. */
  readonly otherLines: number;
  /** The last line of a log, if it has an event but no line end. */
  readonly openLine?: number | undefined;
  /** Names a skipped line of a log that may be a damaged answer, with the remedy. */
  readonly damagedLine?: string | undefined;
}

/** What only the user knows about a history. */
interface JepsenOptions {
  /** From {@link initialValueOf}. */
  readonly initial?: EdnValue | undefined;
  readonly level?: LevelName | undefined;
  readonly allowNegativeBalances?: boolean | undefined;
}

export function checkJepsen(history: JepsenHistory, options: JepsenOptions, stepsMax: number): CheckResult {
  const { calls } = history;
  const check = (): CheckResult => checkAsRead(history, options, stepsMax);
  return unlessOmitted(
    check(),
    () => omissionsIn(calls),
    (unsure) => calls.whileUnanswered(unsure, check),
  );
}

function checkAsRead(history: JepsenHistory, options: JepsenOptions, stepsMax: number): CheckResult {
  const { calls, workload } = history;
  const { initial, level, allowNegativeBalances = false } = options;
  const amount = initial === undefined ? undefined : integerOf(calls, initial);
  switch (workload) {
    case "list-append":
    case "rw-register":
      return checkTransactions(calls, { workload, level, initial, stepsMax });
    case "counter":
    case "eventual-counter":
      return checkCounter(calls, amount, workload === "eventual-counter");
    case "bank":
      return checkBank(calls, { total: amount, allowsNegative: allowNegativeBalances });
    case "mutex":
      return checkMutex(calls, stepsMax);
    default:
      // Registers, texts and sets.
      return checkValues({ calls, workload }, initial, stepsMax);
  }
}

interface ValueHistory {
  readonly calls: JepsenCalls;
  readonly workload: "register" | "versioned-register" | "text" | "set" | "eventual-set";
}

function checkValues(history: ValueHistory, initial: EdnValue | undefined, stepsMax: number): CheckResult {
  const { calls, workload } = history;
  const name = workload === "set" || workload === "eventual-set" ? "set" : "linearizable";
  if (calls.find((index) => calls.outcome(index) === "ok") === undefined) {
    return lackingResult(name, noAnswerText(calls.length));
  }
  const isRead = readTestOf(calls);
  const cas = calls.values.atom(":cas");
  const showsState = (index: number): boolean => isRead(index) || calls.f(index) === cas;
  // The answer to a write of a versioned register has a version.
  if (
    workload !== "versioned-register" &&
    calls.find((it) => calls.outcome(it) === "ok" && showsState(it)) === undefined
  ) {
    return lackingResult(name, "no read was answered, so no order of the writes could have been wrong");
  }
  const result = checkWorkload(history, initial, stepsMax);
  if (result.verdict !== "holds" || workload === "versioned-register") return result;
  const isEmpty = (value: EdnValue): boolean =>
    value === (initial ?? nil) || ["nil", '""', "#{}", "[]", "()"].includes(calls.values.text(value));
  const showsWrite = (indexes: readonly number[]): boolean => {
    const writtenAt = indexes.reduce((first, it) => (isRead(it) ? first : Math.min(first, calls.ret(it))), never);
    const answered = indexes.filter((it) => calls.outcome(it) === "ok" && showsState(it));
    return answered.some((it) => calls.call(it) > writtenAt || (isRead(it) && !isEmpty(calls.answer(it))));
  };
  return [...calls.byKey.values()].some(showsWrite)
    ? result
    : lackingResult(name, "no read follows an acknowledged write to its key, so no write could have been missed");
}

function checkWorkload({ calls, workload }: ValueHistory, initial: EdnValue | undefined, stepsMax: number) {
  switch (workload) {
    case "register":
    case "text":
      return checkRegisters(calls, { isText: workload === "text", initial }, stepsMax);
    case "versioned-register":
      return checkVersionedRegisters(calls, stepsMax);
    case "set":
    case "eventual-set":
      return checkSets(calls, workload === "eventual-set");
    default:
      return unreachable(workload);
  }
}

/** Reads an initial value from EDN. Returns what is wrong with it instead, if the history cannot begin with it. */
export function initialValueOf({ calls, workload }: JepsenHistory, text: string): EdnValue | string {
  const isSum = workload === "counter" || workload === "eventual-counter" || workload === "bank";
  if (!isSum && !["register", "rw-register", "text"].includes(workload))
    return `a ${workload} is always empty at the start`;
  const reader = new EdnReader(calls.values);
  reader.begin(text, 0, text.length);
  try {
    const value = reader.value(true);
    const fits = isSum
      ? integerOf(calls, value) !== undefined
      : workload !== "text" || calls.values.kindOf(value) === "string";
    if (fits && reader.peek() === endOfText) return value;
  } catch (error) {
    if (!(error instanceof FormatError)) throw error;
  }
  return `${shorten(text)} is not one ${isSum ? "integer" : workload === "text" ? "string" : "value"} in EDN; write for example 0, nil or '"a"'`;
}
