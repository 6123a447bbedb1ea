/*
 * Random numbers for delays and for switches between threads. With one sequence for a whole run, a call that shrinking
 * removes would shift all later numbers, and the rest of the run would differ. So a new sequence starts at fixed times.
 */
import type { Random } from "../../core/index.ts";
import type { Timeline } from "./timeline.ts";

const windowMs = 100;

/**
 * Returns a stream whose numbers depend only on the window of time, and on how many it has given in that window. Its forks
 * are those of `random`.
 */
export const windowed = (random: Random, { timeline }: { readonly timeline: Timeline }): Random =>
  new WindowedRandom(random, timeline);

class WindowedRandom implements Random {
  readonly #parent: Random;
  readonly #timeline: Timeline;
  #window = 0;
  #stream: Random;

  constructor(parent: Random, timeline: Timeline) {
    this.#parent = parent;
    this.#timeline = timeline;
    this.#stream = parent;
  }

  nextUint32(): number {
    return this.#current().nextUint32();
  }

  below(bound: number): number {
    return this.#current().below(bound);
  }

  fork(name: string): Random {
    return this.#parent.fork(name);
  }

  #current(): Random {
    const window = Math.floor(this.#timeline.nowMs / windowMs);
    if (window !== this.#window) {
      this.#window = window;
      this.#stream = this.#parent.fork(`window/${window}`);
    }
    return this.#stream;
  }
}
