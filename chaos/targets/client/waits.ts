/*
 * The timers of one run, and the waits between its phases. The first error ends every wait.
 */
import type { Later } from "../../../scenarios/later.ts";
import { Timers } from "../../drill/load/timers.ts";

/** Real or virtual. */
export interface RunTime {
  readonly later: Later;
  /** Lets time pass until the condition holds, but not longer than the timeout. */
  until(isOver: () => boolean, timeoutMs: number): Promise<void>;
  /** Makes the current wait look at its condition. */
  wake(): void;
  /** Ends all timers. */
  close(): void;
}

export class Waits {
  /** The first error of the run. */
  failure: { readonly error: unknown } | undefined;
  readonly later: Later;
  readonly #time: RunTime;

  constructor(time: RunTime) {
    this.#time = time;
    this.later = time.later;
  }

  readonly fail = (error: unknown): void => {
    this.failure ??= { error };
    this.wake();
  };

  /** Makes the current wait look at its condition. */
  readonly wake = (): void => this.#time.wake();

  /** Resolves to false when the time has passed. @throws the first error of the run */
  async until(isDone: () => boolean, timeoutMs = Number.POSITIVE_INFINITY): Promise<boolean> {
    await this.#time.until(() => this.failure !== undefined || isDone(), timeoutMs);
    if (this.failure !== undefined) throw this.failure.error;
    return isDone();
  }

  /** Waits for work that reports its end through a callback. */
  untilCalled(begin: (done: () => void) => void, timeoutMs?: number): Promise<boolean> {
    let isDone = false;
    begin(() => {
      isDone = true;
      this.wake();
    });
    return this.until(() => isDone, timeoutMs);
  }

  close(): void {
    this.#time.close();
  }
}

/** Some conditions change without an event, such as the end of a descendant. */
const pollMs = 100;

export class RealTime extends Timers implements RunTime {
  #wake: () => void = () => {};

  async until(isOver: () => boolean, timeoutMs: number): Promise<void> {
    const endMs = performance.now() + timeoutMs;
    while (!isOver() && performance.now() < endMs) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
        this.later(Math.min(pollMs, endMs - performance.now()), resolve);
      });
    }
  }

  wake(): void {
    this.#wake();
  }
}
