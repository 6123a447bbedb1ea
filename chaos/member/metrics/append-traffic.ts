/*
 * Counts append messages and summarises round trips, for /v2/stats.
 */

/** Messages in one direction. */
export class MessageRate {
  total = 0;
  #second = 0;
  #current = { messages: 0, bytes: 0 };
  #previous = { messages: 0, bytes: 0 };

  note(bytes: number): void {
    this.#advance();
    this.total += 1;
    this.#current.messages += 1;
    this.#current.bytes += bytes;
  }

  /** The traffic of the last complete second. */
  get perSecond(): { readonly messages: number; readonly bytes: number } {
    this.#advance();
    return this.#previous;
  }

  #advance(): void {
    const second = Math.floor(performance.now() / 1_000);
    if (second === this.#second) return;
    this.#previous = second === this.#second + 1 ? this.#current : { messages: 0, bytes: 0 };
    this.#current = { messages: 0, bytes: 0 };
    this.#second = second;
  }
}

/** Round trips to one member, in milliseconds. */
export class Latency {
  readonly summary = { current: 0, average: 0, standardDeviation: 0, minimum: 0, maximum: 0 };
  #count = 0;
  #squares = 0;

  /** Uses Welford's method. */
  note(ms: number): void {
    const { summary } = this;
    const distance = ms - summary.average;
    this.#count += 1;
    summary.current = ms;
    summary.average += distance / this.#count;
    this.#squares += distance * (ms - summary.average);
    summary.standardDeviation = Math.sqrt(this.#squares / this.#count);
    summary.minimum = this.#count === 1 ? ms : Math.min(summary.minimum, ms);
    summary.maximum = Math.max(summary.maximum, ms);
  }
}
