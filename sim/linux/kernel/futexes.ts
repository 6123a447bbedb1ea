/*
 * The threads that wait on futexes. No other thread runs between a comparison and its wait, so no wake-up is lost.
 */
import { assert } from "../../../core/index.ts";
import { get64, ints } from "../bytes.ts";
import { Refusal } from "../ptrace/errors.ts";
import type { AddressSpace } from "./address-space.ts";
import type { Thread } from "./thread.ts";

/** The parts of the word of a mutex that is robust, or has priority inheritance. */
export const [hasWaiters, ownerDied, ownerMask] = [1 << 31, 1 << 30, (1 << 30) - 1];
/** As on Linux, a longer list counts as a loop. */
const robustMutexesMax = 2_048;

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

  get isEmpty(): boolean {
    return this.#queues.size === 0;
  }

  isAwaited(key: string): boolean {
    return this.#queues.has(key);
  }

  add(waiter: Waiter, key: string): void {
    assert(waiter.key === undefined, "a waiter is in one queue at most");
    waiter.key = key;
    this.#queues.set(key, (this.#queues.get(key) ?? new Set()).add(waiter));
  }

  remove(waiter: Waiter): void {
    const { key } = waiter;
    if (key === undefined) return;
    const queue = this.#queues.get(key);
    const wasQueued = queue?.delete(waiter);
    assert(queue !== undefined && wasQueued === true, "a waiter is in the queue of its key", key);
    if (queue.size === 0) this.#queues.delete(key);
    waiter.key = undefined;
  }

  /** Call it when threads have ended during their calls. */
  removeEnded(): void {
    for (const queue of this.#queues.values())
      for (const waiter of queue) if (waiter.thread.state === "ended") this.remove(waiter);
  }

  /** Removes the oldest waiters that share one of these bits. */
  take(key: string, countMax: number, bits = -1): readonly Waiter[] {
    const queue = [...(this.#queues.get(key) ?? [])];
    const taken = queue.filter((each) => each.bits & bits).slice(0, countMax);
    for (const waiter of taken) {
      assert(waiter.thread.state !== "ended", "no ended thread waits on a futex", waiter.thread.id);
      this.remove(waiter);
    }
    return taken;
  }

  /** Returns how many threads it has woken. */
  wake(key: string, countMax: number, bits = -1): number {
    const woken = this.take(key, countMax, bits);
    for (const { thread } of woken) thread.wake();
    return woken.length;
  }

  /** Marks each robust mutex of a thread that ends, so that its next owner gets EOWNERDEAD. Source: set_robust_list(2). */
  abandon({ id, tracee, robustListAt: headAt }: Thread, space: AddressSpace): void {
    if (headAt === 0) return;
    // The lowest bit of a pointer marks a mutex with priority inheritance.
    const pointerAt = (at: number): number => 2 * Math.floor(get64(tracee.read(at, 8)) / 2);
    try {
      const [offset, pendingAt] = [get64(tracee.read(headAt + 8, 8)), pointerAt(headAt + 16)];
      const entries = new Set(pendingAt === 0 ? [] : [pendingAt]);
      for (let [at, left] = [pointerAt(headAt), robustMutexesMax]; at !== headAt && left-- > 0; at = pointerAt(at))
        entries.add(at);
      for (const at of [...entries].map((entry) => entry + offset)) {
        const word = tracee.read(at, 4).readInt32LE();
        if ((word & ownerMask) === id) tracee.write(at, ints((word & hasWaiters) | ownerDied));
        // The thread may also have ended between an unlock and its wake-up.
        if ([0, id].includes(word & ownerMask)) this.wake(space.keyOf(at), 1);
      }
    } catch (error) {
      // Linux also gives up at a bad address.
      if (!(error instanceof Refusal)) throw error;
    }
  }
}
