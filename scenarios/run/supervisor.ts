/*
 * Starts a node again that has ended by itself, as a service manager does. Otherwise one crash would end the faults of its
 * run, and an accepted crash would hide all other bugs. It does not know which crashes are accepted, so a replay is exact.
 */
import type { Later } from "../later.ts";
import type { ExitReason } from "./process-exit.ts";

const restartAfterMs = 1_000;
/** A node that crashes more often in one round stays down. An allowed exit has no limit. */
const crashesMax = 3;

/** One for each run. */
export class Supervisor {
  readonly #later: Later;
  readonly #restart: (name: string) => void;
  readonly #crashes = new Map<string, number>();
  /** By node: the restart that is due. */
  readonly #due = new Map<string, symbol>();

  constructor(later: Later, restart: (name: string) => void) {
    this.#later = later;
    this.#restart = restart;
  }

  /** Whether the node is down, and is about to be started. */
  readonly isRestarting = (name: string): boolean => this.#due.has(name);

  /** Takes a crash or an allowed exit. */
  ended(name: string, reason: ExitReason): void {
    if (reason !== "supervised") {
      const crashes = (this.#crashes.get(name) ?? 0) + 1;
      this.#crashes.set(name, crashes);
      if (crashes > crashesMax) return;
    }
    const restart = Symbol(name);
    this.#due.set(name, restart);
    this.#later(restartAfterMs, () => {
      if (this.#due.get(name) === restart) this.#restart(name);
    });
  }

  /** The plan may start the node first, and then kill it on purpose. */
  started(name: string): void {
    this.#due.delete(name);
  }

  /** All nodes have served at a checkpoint. */
  beginRound(): void {
    this.#crashes.clear();
  }
}
