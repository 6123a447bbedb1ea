/*
 * Node's timers for cores. Each timer belongs to the process that has set it, so it pauses, drifts and ends with that one.
 */
import nodeTimers from "node:timers";
import timerPromises from "node:timers/promises";
import { promisify } from "node:util";
import { readOnly, refuseChange } from "../sandbox/read-only.ts";
import { replace } from "../sandbox/replace.ts";
import { timeoutSignal } from "../sandbox/virtual-time.ts";

interface Owner {
  later(delayMs: number, work: () => void): void;
}
type Work = (...values: unknown[]) => void;

/** A loop of immediates must let time pass. */
const immediateMs = 0.1;

/** As Node's `Timeout`. */
class Timer {
  readonly #owner: Owner;
  readonly #delayMs: number;
  readonly #work: () => void;
  readonly #repeats: boolean;
  /** Only the latest start may fire. */
  #starts = 0;
  #isClosed = false;
  /** Gives it the number by which a program can clear it. */
  numberOf: ((timer: Timer) => number) | undefined;

  constructor(owner: Owner, delayMs: number, work: () => void, repeats = false) {
    if (readOnly.isOn) refuseChange("uses a timer");
    this.#owner = owner;
    this.#delayMs = delayMs;
    this.#work = work;
    this.#repeats = repeats;
    this.refresh();
  }

  refresh(): this {
    const start = ++this.#starts;
    this.#owner.later(this.#delayMs, () => {
      if (start !== this.#starts || this.#isClosed) return;
      if (this.#repeats) this.refresh();
      this.#work();
    });
    return this;
  }

  close(): this {
    this.#isClosed = true;
    return this;
  }

  [Symbol.toPrimitive](): number | undefined {
    return this.numberOf?.(this);
  }

  ref(): this {
    return this;
  }

  unref(): this {
    return this;
  }

  hasRef(): boolean {
    return true;
  }
}

/** As in Node, a timeout lasts at least a millisecond. */
export const timeoutMsOf = (given: unknown): number =>
  Number(given) >= 1 && Number(given) < 2 ** 31 ? Number(given) : 1;

/** @returns functions that restore the real ones */
export function replaceTimers(running: () => Owner): readonly (() => void)[] {
  const numbered: Timer[] = [];
  const numberOf = (timer: Timer): number => numbered.indexOf(timer) + 1 || numbered.push(timer);
  const start = (delayMs: number, work: Work, values: readonly unknown[], repeats = false): Timer => {
    const timer = new Timer(running(), delayMs, () => work(...values), repeats);
    timer.numberOf = numberOf;
    return timer;
  };
  const clear = (given: unknown): void => void (given instanceof Timer ? given : numbered[Number(given) - 1])?.close();
  const sleep = (delayMs: number, value: unknown, { signal }: { readonly signal?: AbortSignal } = {}) =>
    new Promise((resolve, reject) => {
      const abort = (): void => reject(new DOMException("The operation was aborted", "AbortError"));
      if (signal?.aborted) abort();
      signal?.addEventListener("abort", abort, { once: true });
      start(delayMs, resolve, [value]);
    });
  const promised = {
    setTimeout: (ms?: number, value?: unknown, options?: object) => sleep(timeoutMsOf(ms), value, options),
    setImmediate: (value?: unknown, options?: object) => sleep(immediateMs, value, options),
  };
  const timers = {
    setTimeout: Object.assign((work: Work, ms?: number, ...values: unknown[]) => start(timeoutMsOf(ms), work, values), {
      [promisify.custom]: promised.setTimeout,
    }),
    setImmediate: Object.assign((work: Work, ...values: unknown[]) => start(immediateMs, work, values), {
      [promisify.custom]: promised.setImmediate,
    }),
    setInterval: (work: Work, ms?: number, ...values: unknown[]) => start(timeoutMsOf(ms), work, values, true),
    clearTimeout: clear,
    clearInterval: clear,
    clearImmediate: clear,
  };
  // Node's own function would be on the stack of async resources when the watchdog ends a loop.
  const queueMicrotask = (work: Work): void => void Promise.resolve().then(() => work());
  return [
    replace(globalThis, { ...timers, queueMicrotask }),
    replace(nodeTimers, timers),
    replace(timerPromises, promised),
    replace(AbortSignal, { timeout: (ms: number) => timeoutSignal(ms, timers.setTimeout) }),
  ];
}
