/*
 * The ports of TCP that sockets hold without listening: bound sockets, connections, and closed connections in TIME_WAIT.
 * Source: SO_REUSEADDR in socket(7) and ip(7).
 */
import { type Binding, collide } from "./addresses.ts";

/** The claim of one socket. */
export interface Hold {
  readonly binding: Binding;
  /** SO_REUSEADDR. */
  readonly isReusable: boolean;
  /** Once it is true, it stays true. */
  isOver(): boolean;
}

const sweepCountMin = 64;

/** A hold ends without an event, so TIME_WAIT keeps no run going. */
export class HeldPorts {
  #holds: Hold[] = [];
  #sweepCount = sweepCountMin;

  add(hold: Hold): void {
    if (this.#holds.push(hold) < this.#sweepCount) return;
    this.#holds = this.#holds.filter((each) => !each.isOver());
    this.#sweepCount = sweepCountMin + 2 * this.#holds.length;
  }

  /** SO_REUSEADDR helps only if the earlier socket had it too. */
  allows(binding: Binding, reuses: boolean): boolean {
    return this.#holds.every((hold) => (reuses && hold.isReusable) || !collide(binding, hold.binding) || hold.isOver());
  }

  /** The machine has lost power. */
  forget(machine: number): void {
    this.#holds = this.#holds.filter(({ binding }) => binding.machine !== machine);
  }
}
