/*
 * Two shortcuts through Node's event loop. Both only save time, so a release without them needs no refusal.
 */

import process from "node:process";

/** Runs all ticks and promise callbacks that are due. It must not be called from such a callback. */
export const runTicks: (() => void) | undefined = Reflect.get(process, "_tickCallback");

/** Whether an asynchronous hook of this thread follows each promise. Node then marks each with its ids. */
export const arePromisesTracked = (): boolean => Object.getOwnPropertySymbols(Promise.resolve()).length > 0;
