/*
 * The one virtual processor of a machine. Like a WebAssembly guest, it computes in slices of virtual time.
 */
import { assert, type Random } from "../../../core/index.ts";
import { nsPerUs, type Timeline } from "../../machine/timeline.ts";
import type { Thread } from "./thread.ts";

/** A machine that computes for longer lets the other machines run. */
const sliceNs = 200 * nsPerUs;
/** After one of this many calls, a random thread goes on. */
const switchEvery = 8;
/** Each call takes a further microsecond after this many without a rest. A busy loop then does not stop virtual time. */
const tiringCalls = 5_000;

/** The seed chooses which ready thread runs. */
export class Scheduler {
  readonly #timeline: Timeline;
  readonly #random: Random;
  readonly #step: (thread: Thread) => void;
  readonly #ready: Thread[] = [];
  #yielder: Thread | undefined;
  /** The time up to which it has computed. */
  #ownNs = 0;
  #sliceEndNs = 0;
  #busySteps = 0;
  #isScheduled = false;
  #isPaused = false;

  /** @param step runs the thread up to its next call, and begins that call */
  constructor(timeline: Timeline, random: Random, step: (thread: Thread) => void) {
    this.#timeline = timeline;
    this.#random = random;
    this.#step = step;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  set isPaused(isPaused: boolean) {
    this.#isPaused = isPaused;
    this.#schedule();
  }

  /** Whether another thread than the running one is ready. */
  get isContended(): boolean {
    return this.#ready.length > 1;
  }

  /** The virtual time of a call. The code between two calls takes none. */
  get callNs(): number {
    return nsPerUs * (1 + Math.floor(this.#busySteps / tiringCalls));
  }

  readonly add = (thread: Thread): void => {
    assert(thread.state === "ready", "only a ready thread joins the queue", thread.id);
    if (!this.#ready.includes(thread)) this.#ready.push(thread);
    this.#schedule();
  };

  /** Call it when the thread is no longer ready. */
  remove(thread: Thread): void {
    assert(thread.state !== "ready", "a ready thread stays in the queue", thread.id);
    const position = this.#ready.indexOf(thread);
    if (position >= 0) this.#ready.splice(position, 1);
  }

  /** Lets another thread run next, if there is one. */
  yield(thread: Thread): void {
    this.#yielder = thread;
  }

  /** The events that are due precede the next call of any thread. */
  endSlice(): void {
    this.#sliceEndNs = 0;
  }

  #schedule(): void {
    if (this.#isScheduled || this.#isPaused || this.#ready.length === 0) return;
    this.#isScheduled = true;
    this.#timeline.at(Math.max(this.#timeline.nowNs, this.#ownNs), this.#run);
  }

  readonly #run = (): void => {
    const [timeline, ready] = [this.#timeline, this.#ready];
    this.#sliceEndNs = timeline.nowNs + sliceNs;
    let thread: Thread | undefined;
    while (ready.length > 0 && !this.#isPaused && timeline.nowNs < this.#sliceEndNs) {
      if (thread?.state !== "ready" || this.#yielder === thread || this.#random.below(switchEvery) === 0) {
        const others = ready.length > 1 && this.#yielder ? ready.filter((each) => each !== this.#yielder) : ready;
        thread = others[this.#random.below(others.length)];
        this.#yielder = undefined;
      }
      this.#busySteps += 1;
      assert(thread !== undefined, "a queue that is not empty has a next thread");
      this.#step(thread);
    }
    if (ready.length === 0) this.#busySteps = 0;
    this.#ownNs = timeline.nowNs;
    this.#isScheduled = false;
    this.#schedule();
  };
}
