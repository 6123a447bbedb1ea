/*
 * A reader of lines joins a carriage return with a line feed that follows it soon, and asks the real clock for that.
 * Source: lib/internal/readline/interface.js of Node.
 */

import { createInterface, Interface } from "node:readline";
import { PassThrough } from "node:stream";
import { probed, symbolOf } from "./probe.ts";

/** The property with the real time of that carriage return, and the prototype of all readers. @throws NodeReleaseError */
export const lineReaders = probed("the module node:readline", () => ({
  key: symbolOf(createInterface({ input: new PassThrough() }), "_sawReturnAt"),
  prototype: Object(Object.getPrototypeOf(Interface.prototype)),
}));

/** Makes the global `Date` decide instead. Returns the undo. */
export function steadyLineEnds(): () => void {
  const { key, prototype } = lineReaders();
  const timesMs = new WeakMap<object, number | undefined>();
  Object.defineProperty(prototype, key, {
    configurable: true,
    get(this: { readonly crlfDelay: number }): number {
      const atMs = timesMs.get(this);
      // Node subtracts it from the real time.
      return atMs !== undefined && Date.now() - atMs <= this.crlfDelay ? Number.POSITIVE_INFINITY : 0;
    },
    set(this: object, realMs: number): void {
      timesMs.set(this, realMs === 0 ? undefined : Date.now());
    },
  });
  return () => Reflect.deleteProperty(prototype, key);
}
