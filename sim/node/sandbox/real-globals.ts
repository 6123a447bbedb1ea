/*
 * Gives the real clocks, timers and random numbers back to the code outside a run. Otherwise that code would
 * take numbers from the seed, and its timers would become events of the run.
 */

import crypto from "node:crypto";
import timers from "node:timers";
import timerPromises from "node:timers/promises";
import { randomBytesAliases } from "./random-sources.ts";
import { replace } from "./replace.ts";

/** Create it before anything is replaced. */
export class RealGlobals {
  readonly #properties = [
    ...valuesOf(globalThis, ["Date", "Temporal", "performance", ...Object.keys(timers)]),
    ...valuesOf(process, ["hrtime", "uptime"]),
    ...valuesOf(performance, ["now"]),
    ...valuesOf(timers),
    ...valuesOf(timerPromises),
    ...valuesOf(AbortSignal, ["timeout"]),
    ...valuesOf(Math, ["random"]),
    ...valuesOf(crypto, [...Object.keys(crypto).filter((name) => name.startsWith("random")), ...randomBytesAliases]),
    ...valuesOf(crypto.webcrypto, ["getRandomValues", "randomUUID"]),
  ];

  /**
   * Makes each property that has been replaced since then depend on the code that uses it.
   *
   * @returns functions that put the plain replacements back
   */
  keepUnless(isInRun: () => boolean): readonly (() => void)[] {
    return this.#properties.flatMap(({ host, name, value: outside }) => {
      const inside: unknown = Reflect.get(host, name);
      if (inside === outside) return [];
      const restore = replace(host, { [name]: inside });
      Object.defineProperty(host, name, switched({ inside, outside }, isInRun));
      return restore;
    });
  }
}

const valuesOf = (host: object, names = Object.keys(host)) =>
  names.map((name): { host: object; name: string; value: unknown } => ({ host, name, value: Reflect.get(host, name) }));

/** A function chooses at each call, because a named import is a copy. A class or an object must keep its identity. */
function switched(values: { inside: unknown; outside: unknown }, isInRun: () => boolean): PropertyDescriptor {
  const side = () => (isInRun() ? "inside" : "outside");
  const current = () => Object(values[side()]);
  if (typeof values.inside !== "function" || values.inside === Date) {
    return { get: () => values[side()], set: (value) => Reflect.set(values, side(), value) };
  }
  const value = new Proxy(() => {}, {
    apply: (_target, self, parameters) => Reflect.apply(current(), self, parameters),
    get: (_target, name) => current()[name],
    has: (_target, name) => name in current(),
  });
  return { value };
}
