/*
 * Makes an uncaught error of the program the failure of its run. The handlers of the test runner do not get
 * it: they would report the error again for each run of the shrinking.
 */

import type { EventEmitter } from "node:events";
import { runInThisContext } from "node:vm";
import { replace } from "./replace.ts";

/** Jest gives each test file a copy of `process`, on which Node emits nothing. */
const realProcess: EventEmitter = runInThisContext("process");

const events = ["uncaughtException", "unhandledRejection"];

/**
 * @param fail also gets the promise of an unhandled rejection
 * @param isOfRun false for an error of other code, which takes its usual way
 * @returns a function that ends the catching
 */
export function catchUncaught(
  fail: (error: unknown, rejected?: object) => void,
  isOfRun = (): boolean => true,
): () => void {
  const earlierHandlers = new Set(events.flatMap((event) => realProcess.rawListeners(event)));
  const realEmit = realProcess.emit.bind(realProcess);
  const emit = (event: string, ...values: unknown[]): boolean => {
    if (!events.includes(event) || !isOfRun()) return realEmit(event, ...values);
    fail(values[0], event === "unhandledRejection" ? Object(values[1]) : undefined);
    for (const handler of realProcess.rawListeners(event)) {
      if (!earlierHandlers.has(handler)) Reflect.apply(handler, realProcess, values);
    }
    return true;
  };
  return replace(realProcess, { emit });
}
