/*
 * Real time for the pure code that drives a plan or a program, and for observers.
 */
import type { Later } from "../../../scenarios/later.ts";

/** A set of timers that can be cancelled together. */
export class Timers {
  readonly #timers = new Set<NodeJS.Timeout>();
  /** False after `close`. */
  isOpen = true;

  /** Does nothing after `close`. */
  readonly later: Later = (delayMs, work) => {
    if (!this.isOpen) return;
    if (delayMs <= 0) {
      setImmediate(() => this.isOpen && work());
      return;
    }
    const timer = setTimeout(() => {
      this.#timers.delete(timer);
      work();
    }, Math.ceil(delayMs));
    this.#timers.add(timer);
  };

  close(): void {
    this.isOpen = false;
    for (const timer of this.#timers) clearTimeout(timer);
    this.#timers.clear();
  }
}
