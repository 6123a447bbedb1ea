/*
 * The writes that were committed since a defragmentation began, and that its copy still lacks. Each slice has as much as
 * has arrived since the previous one, and a fixed amount more. So writers cannot outrun the copy, and a slice costs about
 * as much as the member's own commits since the previous one.
 */
import { bytesPerCommit, costOf, type Write } from "./install.ts";

export class Backlog {
  /** Taken writes are cleared, so that their values can be collected. */
  readonly #writes: (Write | undefined)[] = [];
  #position = 0;
  /** Cost of the writes since the previous slice; undefined before the first. */
  #arrivedBytes: number | undefined;

  get isEmpty(): boolean {
    return this.#position === this.#writes.length;
  }

  push(write: Write): void {
    this.#writes.push(write);
    if (this.#arrivedBytes !== undefined) this.#arrivedBytes += costOf(write);
  }

  /** Removes and returns the oldest writes. */
  takeSlice(): Write[] {
    const slice = this.#take(bytesPerCommit + (this.#arrivedBytes ?? 0));
    this.#arrivedBytes = 0;
    return slice;
  }

  takeAll(): Write[] {
    return this.#take(Number.POSITIVE_INFINITY);
  }

  #take(bytes: number): Write[] {
    const taken: Write[] = [];
    for (let leftBytes = bytes; leftBytes > 0;) {
      const write = this.#writes[this.#position];
      if (write === undefined) break;
      this.#writes[this.#position++] = undefined;
      taken.push(write);
      leftBytes -= costOf(write);
    }
    return taken;
  }
}
