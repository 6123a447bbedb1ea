/*
 * Separates a run from all other code of its thread, such as the timers of a library or another test. Code belongs to a
 * run if a chain of calls, promises and callbacks leads to it from the start of that run.
 */
import { AsyncLocalStorage } from "node:async_hooks";

/** All runs have the same mark, so a queue that a module has started in one run also serves the next. */
const storage = new AsyncLocalStorage<true>();
let lastRun: Promise<unknown> = Promise.resolve();
let isRunning = false;

/** Whether the calling code belongs to the current run. */
export const isInRun = (): boolean => isRunning && storage.getStore() === true;

/** Starts the work when all earlier runs have ended, because each run replaces the same global functions. */
export function asOnlyRun<Result>(work: () => Promise<Result>): Promise<Result> {
  const run = lastRun.then(async () => {
    isRunning = true;
    try {
      return await storage.run(true, work);
    } finally {
      isRunning = false;
      // The tracking costs time for each promise of the thread.
      storage.disable();
    }
  });
  // The caller gets the result or the error.
  const forget = (): void => {};
  lastRun = run.then(forget, forget);
  return run;
}
