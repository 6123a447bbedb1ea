/*
 * The errors of a store file's code, and which of them are failures of the file. A run with such a failure has no verdict,
 * because a check would blame the failed calls on the store.
 */
import type { Store } from "./store.ts";

/** Plain data, so that it can leave the process that runs the file. */
export interface StoreError {
  /** The function of the file that has failed. */
  readonly in: string;
  readonly message: string;
  readonly stack: string;
  readonly isNotDone: boolean;
  /** A mistake in the code, which a repetition does not repair. It is a failure of the file. */
  readonly isMistake: boolean;
  /** The mistake is a result of a wrong type. It is a failure of the file only until the run begins: see wrong-results.ts. */
  readonly isWrongResult?: true;
  /** The function has got an answer, and its assertion has failed on it, or it could not decode it. */
  readonly rejects?: "assertion" | "syntax";
}

export interface StoreSource {
  /** As the user typed it. */
  readonly name: string;
  /** File, line and column of the innermost frame in the user's code; "" if the stack has none. */
  placeOf(stack: string): string;
}

/** An error that the world has noticed, such as the end of a time limit. */
export const plainError = (method: string, message: string): StoreError => ({
  in: method,
  message,
  stack: "",
  isNotDone: false,
  isMistake: false,
});

/** By the name of an error. `JSON.parse` throws a SyntaxError, and a read beyond the end of a buffer a RangeError. */
const rejections = new Map<string, StoreError["rejects"]>([
  ["AssertionError", "assertion"],
  ["SyntaxError", "syntax"],
  ["RangeError", "syntax"],
]);

/** @param store its `isNotDone` decides whether the call had no effect. Absent: that is unknown */
export function errorOf(method: string, thrown: unknown, store?: Pick<Store, "isNotDone">): StoreError {
  // Some clients throw objects that are no errors.
  const error = isError(thrown) ? thrown : Object.assign(new Error(String(thrown)), thrown);
  const reason = isError(error.cause) ? `: ${error.cause.message}` : "";
  const isOfCode = [TypeError, ReferenceError].some((kind) => error instanceof kind || error.name === kind.name);
  const described = {
    in: method,
    message: `${error.message || String(thrown)}${reason}`,
    stack: error.stack ?? "",
    // `fetch` reports each failure as a TypeError with a cause.
    isMistake: isOfCode && error.cause === undefined,
  };
  try {
    const isNotDone = store?.isNotDone?.(error) === true;
    const rejects = isNotDone ? undefined : rejections.get(error.name);
    return { ...described, isNotDone, ...(rejects && { rejects }) };
  } catch (own) {
    return { ...errorOf("isNotDone", own), isMistake: true };
  }
}

/** The file may run in another context, which has other classes. */
const isError = (value: unknown): value is Error =>
  value instanceof Error || Object.prototype.toString.call(value) === "[object Error]";

/** For an uncaught exception, and for a rejection without a handler. */
export function strayErrorOf(thrown: unknown): StoreError {
  const error = errorOf("unhandled error", thrown);
  // A value that is no object has no stack that could show its origin.
  return { ...error, isMistake: error.isMistake || typeof thrown !== "object" };
}

/** Many clients emit an error without a listener when their connection breaks. That is no failure: the call fails by itself. */
export const isStrayFailure = (stray: StoreError, file: StoreSource): boolean =>
  stray.isMistake || file.placeOf(stray.stack) !== "";

/** For example `my-store.ts:12:5: write: x is not defined`. */
export function errorText({ stack, in: method, message }: StoreError, file: StoreSource): string {
  return [file.placeOf(stack) || file.name, ...(method === "" || method === "load" ? [] : [method]), message].join(
    ": ",
  );
}
