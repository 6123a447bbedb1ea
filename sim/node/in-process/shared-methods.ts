/*
 * Methods of shared objects that work differently inside a process. They stay plain properties, because packages such as
 * get-intrinsic would take the getter of an accessor for the method.
 */

import { replace } from "../sandbox/replace.ts";

export type Method = (this: unknown, ...given: unknown[]) => unknown;
/** An object, and its replaced properties. */
export type Replaced = readonly [host: object, values: Readonly<Record<string, unknown>>];

/** own-properties.ts sets it while the view of a process is in effect. */
export const processView = { isShown: false };

/** Call it while Node's own methods are in place. @param make returns the method for processes */
export function inProcesses(host: object, names: string, make: (real: Method, name: string) => Method): Replaced {
  const methods = names.split(/\s+/).map((name) => {
    const real: Method = Reflect.get(host, name);
    const own = make(real, name);
    function method(this: unknown, ...given: unknown[]): unknown {
      return Reflect.apply(processView.isShown ? own : real, this, given);
    }
    return [name, Object.defineProperties(method, { name: { value: real.name }, length: { value: real.length } })];
  });
  return [host, Object.fromEntries(methods)];
}

/** Returns the functions that restore them. */
export const replaceAll = (all: readonly Replaced[]): (() => void)[] =>
  all.map(([host, values]) => replace(host, values));
