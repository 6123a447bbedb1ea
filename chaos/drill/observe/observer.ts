/*
 * Base class of observers: each asks the members the same question repeatedly and records what it sees.
 */
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import { Timers } from "../load/timers.ts";
import type { Cluster } from "../members/cluster.ts";

export interface Observation {
  readonly cluster: Pick<Cluster, "names" | "clients" | "status" | "stateOf" | "logFileOf">;
  readonly nowMs: () => number;
  readonly record: (event: HistoryEvent) => void;
}

export abstract class Observer {
  protected readonly observed: Observation;
  readonly #timers = new Timers();

  constructor(observed: Observation) {
    this.observed = observed;
  }

  /** Asks now, and again `everyMs` after each round has finished, until `close`. */
  protected repeat(everyMs: number, ask: () => Promise<void>): void {
    void ask().then(() => this.#timers.later(everyMs, () => this.repeat(everyMs, ask)));
  }

  /** False after `close`: answers that arrive later are ignored. */
  protected get isOpen(): boolean {
    return this.#timers.isOpen;
  }

  close(): void {
    this.#timers.close();
  }
}
