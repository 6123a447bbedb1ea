/*
 * One run of a process, from its start to its end. Code belongs to the incarnation in whose asynchronous context it
 * runs. Every callback that resumes such code passes through this class, which can hold it back or drop it.
 */
import { AsyncLocalStorage } from "node:async_hooks";

const storage = new AsyncLocalStorage<Incarnation | undefined>();

/** Returns undefined in the program's own code and in Faultline's. */
export const currentIncarnation = (): Incarnation | undefined => storage.getStore();

/** Runs code that belongs to no process, also when a process calls it. */
export function outside<Value>(work: () => Value): Value {
  return storage.getStore() === undefined ? work() : storage.run(undefined, work);
}

/** Stops the tracking of contexts, which costs time for each promise. The next incarnation starts it again. */
export const stopTracking = (): void => storage.disable();

/** The clocks as the running code sees them. */
export const processView = {
  clockOffsetMs: (): number => storage.getStore()?.owner.clockOffsetMs ?? 0,
  startMs: (): number => storage.getStore()?.startMs ?? 0,
};

/** The process of an incarnation. */
export interface IncarnationOwner {
  readonly name: string;
  readonly clockOffsetMs: number;
  readonly clients: Set<string>;
  /** The incarnation has not caught this error. */
  crashed(error: unknown): void;
  /** The incarnation has called `process.exit`. */
  exited(code: number): void;
}

export class Incarnation {
  readonly owner: IncarnationOwner;
  /** By the monotonic clock. */
  readonly startMs = performance.now();
  /** Its timers and open calls, each with the function that ends it. */
  readonly resources = new Map<unknown, () => void>();
  #state: "running" | "paused" | "ended" = "running";
  /** The callbacks that became due during a pause, in order. */
  readonly #held: (() => void)[] = [];

  constructor(owner: IncarnationOwner) {
    this.owner = owner;
  }

  get isRunning(): boolean {
    return this.#state === "running";
  }

  get hasEnded(): boolean {
    return this.#state === "ended";
  }

  /** Runs a callback of this incarnation: now, after its pause, or never if it has ended. */
  run(work: () => void): void {
    if (this.#state === "ended") return;
    if (this.#state === "paused" || this.#held.length > 0) this.#held.push(work);
    else this.#enter(work);
    // Each held callback needs an immediate of its own, see `resume`.
    if (this.isRunning && this.#held.length > 0) this.#releaseLater();
  }

  pause(): void {
    this.#state = "paused";
  }

  /** As in an event loop, the promise jobs of each held callback run before the next callback. */
  resume(): void {
    this.#state = "running";
    for (const _work of this.#held) this.#releaseLater();
  }

  end(): void {
    this.#state = "ended";
    this.#held.length = 0;
    for (const end of [...this.resources.values()]) outside(end);
    this.resources.clear();
  }

  /** Errors of an incarnation that has ended are ignored: they come from the rest of the statement that ended it. */
  readonly crash = (error: unknown): void => {
    if (this.#state !== "ended") outside(() => this.owner.crashed(error));
  };

  exit(code: number): void {
    if (this.#state !== "ended") outside(() => this.owner.exited(code));
  }

  #releaseLater(): void {
    const release = (): void => {
      const work = this.isRunning ? this.#held.shift() : undefined;
      if (work !== undefined) this.#enter(work);
    };
    outside(() => setImmediate(release));
  }

  #enter(work: () => void): void {
    try {
      storage.run(this, work);
    } catch (error) {
      this.crash(error);
    }
  }
}
