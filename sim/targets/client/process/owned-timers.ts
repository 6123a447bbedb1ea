/*
 * Makes each timer belong to the process that sets it. The timer runs in that process, waits while it is paused, and is
 * cleared when it ends. An interval that becomes due several times during a pause runs once, as in Node.
 */
import { replace } from "../../../node/sandbox/replace.ts";
import { currentIncarnation, type Incarnation } from "./incarnation.ts";

type TimerFunction = (...parameters: unknown[]) => unknown;

/**
 * @param host has the functions `setTimeout`, `clearTimeout` and so on: a fake clock, the global object or node:timers
 * @returns a function that restores them
 */
export function ownTimers(host: object): () => void {
  /** The timers that are not cleared. */
  const owners = new WeakMap<object, Incarnation>();
  const functions = ["Timeout", "Interval", "Immediate"].flatMap((kind) => {
    const set: TimerFunction = Reflect.get(host, `set${kind}`);
    const clear: TimerFunction = Reflect.get(host, `clear${kind}`);
    const setOwned = (work: unknown, ...rest: unknown[]): unknown => {
      const owner = currentIncarnation();
      if (owner === undefined || typeof work !== "function") return set(work, ...rest);
      let isDue = false;
      const run = (values: unknown[]): void => {
        isDue = false;
        if (kind !== "Interval") owner.resources.delete(timer);
        if (owners.has(timer)) Reflect.apply(work, timer, values);
      };
      const onDue = (...values: unknown[]): void => {
        if (isDue) return;
        isDue = true;
        owner.run(() => run(values));
      };
      const timer: object = Object(set(onDue, ...rest));
      owners.set(timer, owner);
      owner.resources.set(timer, () => clear(timer));
      return timer;
    };
    const clearOwned = (timer: unknown): unknown => {
      owners.get(Object(timer))?.resources.delete(timer);
      owners.delete(Object(timer));
      return clear(timer);
    };
    // `util.promisify` looks for a property of the function.
    Object.setPrototypeOf(setOwned, set);
    return [[`set${kind}`, setOwned] as const, [`clear${kind}`, clearOwned] as const];
  });
  return replace(host, Object.fromEntries(functions));
}
