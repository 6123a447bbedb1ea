/*
 * Makes an uncaught error of the program the failure of its run. The handlers of the test runner are suspended
 * meanwhile: they would report the error again for each run of the shrinking.
 */
import type { EventEmitter } from "node:events";
import { runInThisContext } from "node:vm";

/** Jest gives each test file a copy of `process`, on which Node emits nothing. */
const realProcess: EventEmitter = runInThisContext("process");

/** @returns a function that restores the previous handlers */
export function catchUncaught(fail: (error: unknown) => void): () => void {
  const saved = ["uncaughtException", "unhandledRejection"].map((event) => {
    const listeners = realProcess.rawListeners(event);
    realProcess.removeAllListeners(event).on(event, fail);
    return { event, listeners };
  });
  return () => {
    for (const { event, listeners } of saved) {
      realProcess.off(event, fail);
      for (const listener of listeners) Reflect.apply(realProcess.on, realProcess, [event, listener]);
    }
  };
}
