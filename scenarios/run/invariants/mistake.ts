/*
 * A mistake in the user's function for `observe`, or in an invariant. It is a usage error, and never a finding.
 */

/** Its `cause` is what the user's code has thrown, if it has thrown. */
export class Mistake extends Error {}

/** Runs code of the user. @param what names it in the message @throws Mistake */
export function attempt<Result>(what: string, work: () => Result): Result {
  try {
    return work();
  } catch (cause) {
    if (cause instanceof Mistake) throw cause;
    throw new Mistake(`${what} fails: ${cause instanceof Error ? cause.message : String(cause)}`, { cause });
  }
}

/** Whether an `async` function has returned this value. */
export const isThenable = (value: unknown): boolean => typeof Object(value).then === "function";
