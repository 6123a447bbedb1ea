/*
 * Limits the functions of a user's files that run outside a simulated world: those of scenarios, of models in `check`, and
 * the set-up of a store file. A loop in one of them would hang the command.
 */
import { runWithin, TimeLimitError } from "./cpu-limit.ts";

/** A function may wait for a program that it has started, such as a compiler. */
export const usersLimits = { cpuMs: 10_000, realMs: 3_600_000 };

/**
 * Runs the synchronous part of a user's function.
 *
 * @param subject gives its name in the error
 * @throws TypeError if it does not return in time, or its own error
 */
export function callUsersCode<Result>(subject: () => string, work: () => Result): Result {
  const results: Result[] = [];
  try {
    runWithin(usersLimits, () => results.push(work()));
  } catch (error) {
    if (!(error instanceof TimeLimitError)) throw error;
    throw new TypeError(`${subject()} has not returned within ${error.limit}; look for a loop without an end`);
  }
  return results[0] as Result;
}
