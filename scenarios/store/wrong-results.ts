/*
 * The check `result-types`. Once a run has begun, a result of a wrong type can come from a bug of the server as well as
 * from a mistake in the store file. So it is a finding that names both, and the call has an unknown outcome.
 */

import { type CheckResult, resultOf, type Violation } from "../check/verdict.ts";
import type { HistoryEvent } from "../history/history.ts";
import type { StoreCall } from "./store-calls.ts";
import type { StoreError } from "./store-error.ts";
import { storeFunctions } from "./store-functions.ts";

export const resultTypesCheck = "result-types";

interface WrongResult {
  readonly error: StoreError;
  readonly node: string;
  readonly args: readonly unknown[];
  readonly atMs: number;
}

/** One for each run. */
export class WrongResults {
  /** By function: the first one. */
  readonly #found = new Map<string, WrongResult>();
  readonly #file: string;
  #nowMs: (() => number) | undefined;

  constructor(file: string) {
    this.#file = file;
  }

  /** @param nowMs the clock of the history */
  begin(nowMs: () => number): void {
    this.#nowMs = nowMs;
  }

  /** Returns a function that makes the same calls, and notes their wrong results, also after their timeouts. */
  watching(call: StoreCall, names: readonly string[]): StoreCall {
    return (method, node, args, done) => {
      const note = (error: StoreError): void => {
        const isWrong = error.isWrongResult && !storeFunctions[method].allowsMistakes;
        if (isWrong && this.#nowMs !== undefined && !this.#found.has(method))
          this.#found.set(method, { error, node: names[node] ?? "", args, atMs: this.#nowMs() });
      };
      const noteAndPass: typeof done = (result) => {
        if ("error" in result) note(result.error);
        done(result);
      };
      return call(method, node, args, noteAndPass, note);
    };
  }

  /** Returns a result only if the check is violated. */
  checks(history: readonly HistoryEvent[]): CheckResult[] {
    const violations = Array.from(this.#found.values(), (found) => violationOf(found, history, this.#file));
    return violations.length === 0 ? [] : [resultOf(resultTypesCheck, violations, violations.length, "")];
  }
}

function violationOf(
  { error, node, args, atMs }: WrongResult,
  history: readonly HistoryEvent[],
  file: string,
): Violation {
  const message = `${error.in}: ${error.message}`;
  // The history lacks the calls of the checks, such as `isLeader`.
  const end = history.find((it) => it.type === "return" && it.outcome === "unknown" && it.error === message);
  const call = `${error.in}(${args.map(argumentText).join(", ")})`;
  return {
    rule: "wrong-result-type",
    text: `${call} at ${node} has a result of a wrong type: ${error.message}`,
    ...{ calls: end?.type === "return" ? [end.id] : [], watches: [], member: node, atMs, message },
    identity: error.in,
    remedy: `either the server has answered wrongly, or ${error.in} in ${file} does not handle this answer; if the answer means that the call has failed, throw an Error`,
  };
}

const textLengthMax = 40;

/** Cuts each text before it is quoted, because a report needs both quotation marks to find the end of a value. */
const argumentText = (argument: unknown): string =>
  JSON.stringify(argument, (_key, value: unknown) =>
    typeof value === "string" && value.length > textLengthMax ? `${value.slice(0, textLengthMax)}…` : value,
  ) ?? "undefined";
