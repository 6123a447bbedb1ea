/*
 * The failed tests of a suite that are no findings. A result lists them.
 */

import { compareText } from "../history/operations.ts";

/** One distinct failure. This is an item of the JSON field `account.excusedFailures`. */
export interface ExcusedFailure {
  /** One error that is no assertion stands for all tests that have it. */
  readonly test: string;
  /** The file and the line, if the test runner has printed them. */
  readonly location?: string;
  /** The fault of one of the runs, and the first request that it has broken. `replay` repeats that run. */
  readonly fault?: string;
  readonly error: string;
  readonly isAssertion: boolean;
  /** Its excuse, as in the field `excused`. */
  readonly by: string;
  readonly runs: number;
  /** The command line that repeats one of those runs. */
  readonly replay?: string;
}

/** Replaces generated names, times and addresses with "…". Small numbers stay, because a 404 is no 503. */
export const withoutIds = (error: string): string =>
  error.replace(/\w+(?:[.:-]\w+)*/g, (word) =>
    word.length > 3 && /\d/.test(word) && !/^\D+\d{3}$/.test(word) ? "…" : word,
  );

export const keyOfExcused = ({ test, location = "", error, isAssertion }: ExcusedFailure): string =>
  [isAssertion ? `${test} ${location}` : "", withoutIds(error)].join("\n");

/** Adds up equal failures. Assertions come first. Then rare failures do, because most faults cause the same honest error. */
export function sumExcusedFailures(all: readonly ExcusedFailure[]): ExcusedFailure[] {
  const sums = new Map<string, ExcusedFailure>();
  for (const failure of all) {
    const key = keyOfExcused(failure);
    const sum = sums.get(key);
    sums.set(key, { ...(sum?.replay === undefined ? failure : sum), runs: failure.runs + (sum?.runs ?? 0) });
  }
  return [...sums.values()].sort(
    (a, b) =>
      Number(b.isAssertion) - Number(a.isAssertion) || a.runs - b.runs || compareText(keyOfExcused(a), keyOfExcused(b)),
  );
}

/** Quotes the name of a test if it is a sentence, as in Vitest and Mocha. */
export const testNameText = (name: string): string => (name.includes(" ") ? `"${name}"` : name);
