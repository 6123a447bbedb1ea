/*
 * Real time for the pure code that drives a plan or a program.
 */
import { setTimeout as pause } from "node:timers/promises";
import type { Later } from "../../../scenarios/later.ts";
import { isTimeUp } from "../../../scenarios/run/time-up.ts";

/** Calls `work` this long after the command's time limit, unless `closing` aborts first. */
export function afterTimeLimit(
  { signal, closing }: { readonly signal: AbortSignal; readonly closing: AbortSignal },
  ms: number,
  work: () => void,
): void {
  const wait = (): void => {
    if (isTimeUp(signal)) void hasWaited(ms, closing).then((isDue) => isDue && work());
  };
  signal.addEventListener("abort", wait, { signal: closing });
  wait();
}

/** After the time limit, a run has this time to end in order. */
export const orderlyEndMs = 3_000;

/** A set of timers that can be cancelled together. */
export class Timers {
  readonly #timers = new Set<NodeJS.Timeout>();
  #isOpen = true;

  /** Does nothing after `close`. */
  readonly later: Later = (delayMs, work) => {
    if (!this.#isOpen) return;
    if (delayMs <= 0) {
      setImmediate(() => this.#isOpen && work());
      return;
    }
    const timer = setTimeout(() => {
      this.#timers.delete(timer);
      work();
    }, Math.ceil(delayMs));
    this.#timers.add(timer);
  };

  close(): void {
    this.#isOpen = false;
    for (const timer of this.#timers) clearTimeout(timer);
    this.#timers.clear();
  }
}

/** Returns false as soon as the signal aborts. */
export const hasWaited = (ms: number, signal: AbortSignal): Promise<boolean> =>
  pause(ms, true, { signal }).catch(() => false);
