/*
 * Stops a killed or paused process at its next `await` or `then`. Holding back timers and replies is not enough,
 * because the program or another process can resolve a promise that the process awaits.
 *
 * `await` calls no function for a native promise. But it calls `then` if the promise's `constructor` is not `Promise`
 * (ECMAScript, "PromiseResolve"). Inside a process, `constructor` therefore returns a subclass.
 */
import { replace } from "../../../node/sandbox/replace.ts";
import { currentIncarnation, type Incarnation } from "./incarnation.ts";

type Reaction = ((value: unknown) => unknown) | null | undefined;

/** `then` still creates native promises. */
class ProcessPromise extends Promise<unknown> {
  static override get [Symbol.species](): PromiseConstructor {
    return Promise;
  }
}

/** @returns a function that restores the prototype of promises */
export function ownPromises(): () => void {
  const { prototype } = Promise;
  const nativeThen = prototype.then;
  const owned = (owner: Incarnation, react: Reaction): Reaction => {
    if (typeof react !== "function") return react;
    const reactWhenRunning = (value: unknown): unknown => {
      if (owner.isRunning) return react(value);
      return nativeThen.call(new Promise((resolve) => owner.run(() => resolve(undefined))), () =>
        reactWhenRunning(value),
      );
    };
    return reactWhenRunning;
  };
  function then(this: Promise<unknown>, onValue: Reaction, onError: Reaction): Promise<unknown> {
    const owner = currentIncarnation();
    if (owner === undefined) return nativeThen.call(this, onValue, onError);
    return nativeThen.call(this, owned(owner, onValue), owned(owner, onError));
  }
  const restore = replace(prototype, { then, constructor: Promise });
  // biome-ignore lint/nursery/noFloatingPromises: the result is the prototype, not a promise.
  Object.defineProperty(prototype, "constructor", {
    get: () => (currentIncarnation() === undefined ? Promise : ProcessPromise),
    // Subclasses in the style of ES5 assign to the property of their own prototype.
    set(value: unknown) {
      Object.defineProperty(this, "constructor", { value, writable: true, configurable: true });
    },
  });
  return restore;
}
