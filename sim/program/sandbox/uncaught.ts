/*
 * Makes an uncaught error of the program the failure of its run. The handlers of the test runner are suspended
 * meanwhile: they would report the error again for each run of the shrinking.
 */
import type { EventEmitter } from "node:events";

/** @returns a function that restores the previous handlers */
export function catchUncaught(fail: (error: unknown) => void): () => void {
  const emitter: EventEmitter = process;
  const exceptions = process.listeners("uncaughtException");
  const rejections = process.listeners("unhandledRejection");
  for (const event of ["uncaughtException", "unhandledRejection"]) emitter.removeAllListeners(event).on(event, fail);
  return () => {
    process.off("uncaughtException", fail).off("unhandledRejection", fail);
    for (const listener of exceptions) process.on("uncaughtException", listener);
    for (const listener of rejections) process.on("unhandledRejection", listener);
  };
}
