/*
 * Limits the functions of a user's files that run outside a simulated world: those of scenarios, of models in `check`, and
 * the set-up of a store file. A loop in one of them would hang the command.
 */
import { url as inspectorUrl } from "node:inspector";
import { withinMs } from "../interruptible.ts";
import { cpuNowMs, runWithin, TimeLimitError } from "./cpu-limit.ts";

/** A function may wait for a program that it has started, such as a compiler. */
export const usersLimits = { cpuMs: 10_000, realMs: 3_600_000 };
const blockedMsMax = 160_000;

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
    throw error instanceof TimeLimitError ? endless(subject(), error) : error;
  }
  return results[0] as Result;
}

/**
 * The same for work without effects, which may run inside `unlessInterrupted`. A `CpuLimit` does not survive that
 * interruption. So this takes a limit of real time, and starts again if the machine has given the work too little of it.
 */
export function callPureUsersCode<Result>(subject: string, work: () => Result): Result {
  if (inspectorUrl() !== undefined) return work();
  const endMs = cpuNowMs() + usersLimits.cpuMs;
  for (let limitMs = usersLimits.cpuMs; ; limitMs *= 2) {
    const done = withinMs(limitMs + 1_000, work);
    if (done !== undefined) return done.result;
    if (cpuNowMs() >= endMs) throw endless(subject, new TimeLimitError(usersLimits.cpuMs, "CPU"));
    if (limitMs >= blockedMsMax) throw endless(subject, new TimeLimitError(limitMs, "real"));
  }
}

const endless = (subject: string, { limit }: TimeLimitError): TypeError =>
  new TypeError(`${subject} has not returned within ${limit}; look for a loop without an end`);
