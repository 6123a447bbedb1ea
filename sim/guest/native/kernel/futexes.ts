/*
 * The threads that wait on futexes. No other thread runs between a comparison and its wait, so no wake-up is lost.
 */
import type { Thread } from "./thread.ts";

/** A thread waits until a wake-up has removed this from its queue. */
export interface Waiter {
  readonly thread: Thread;
  readonly bits: number;
  /** Undefined after the wake-up. */
  key: string | undefined;
}

/** One queue for each word, by the key that its address space gives it. */
export class Futexes {
  readonly #queues = new Map<string, Set<Waiter>>();

  add(waiter: Waiter, key: string): void {
    waiter.key = key;
    this.#queues.set(key, (this.#queues.get(key) ?? new Set()).add(waiter));
  }

  remove(waiter: Waiter): void {
    const { key = "" } = waiter;
    const queue = this.#queues.get(key);
    if (queue?.delete(waiter) && queue.size === 0) this.#queues.delete(key);
    waiter.key = undefined;
  }

  /** Removes the oldest waiters that share one of these bits. */
  take(key: string, countMax: number, bits = -1): readonly Waiter[] {
    const queue = [...(this.#queues.get(key) ?? [])];
    const taken = queue.filter((each) => each.bits & bits && each.thread.state !== "ended").slice(0, countMax);
    for (const waiter of taken) this.remove(waiter);
    return taken;
  }

  /** Returns how many threads it has woken. */
  wake(key: string, countMax: number, bits = -1): number {
    const woken = this.take(key, countMax, bits);
    for (const { thread } of woken) thread.wake();
    return woken.length;
  }
}
