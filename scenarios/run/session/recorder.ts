/*
 * Writes the history of a run: events in their order, each passed on at once. Also assigns the numbers that must be
 * unique in a history.
 */
import type { HistoryEvent } from "../../history/history.ts";
import type { Plan } from "../../plan/plan.ts";
import { HistoryKeyValues } from "./history-key-values.ts";
import { SeenRevisions } from "./seen-revisions.ts";

export class Recorder {
  /** All events so far, in order. */
  readonly history: HistoryEvent[] = [];
  /** Converted key-values, shared by all sessions. */
  readonly keyValues = new HistoryKeyValues();
  /** The newest revision in any reply, and the newest compaction that was requested. */
  readonly revisions = { newest: 1, compacted: 1 };
  readonly seen = new SeenRevisions(this.history);
  /** The members that claim to lead, in the order of their claims. A pause does not end a claim. */
  leaders: readonly string[] = [];
  readonly #sink: ((event: HistoryEvent) => void) | undefined;
  #nextClient: number;
  #nextCall: number;
  #nextWatch = 1;

  /** @param options.sink called with each event before `record` returns, for example to write a file */
  constructor(options: {
    readonly plan: Pick<Plan, "clients" | "watches">;
    readonly sink?: ((event: HistoryEvent) => void) | undefined;
  }) {
    this.#sink = options.sink;
    let client = 0;
    let call = 0;
    for (const planned of options.plan.clients) {
      client = Math.max(client, planned.client);
      for (const { id } of planned.calls) call = Math.max(call, id);
    }
    for (const planned of options.plan.watches) client = Math.max(client, planned.client);
    this.#nextClient = client + 1;
    this.#nextCall = call + 1;
  }

  record(event: HistoryEvent): void {
    this.history.push(event);
    const { revisions } = this;
    if (event.type === "return" && event.outcome === "ok") {
      revisions.newest = Math.max(revisions.newest, event.revision);
    } else if (event.type === "call" && event.operation.op === "compact") {
      revisions.compacted = Math.max(revisions.compacted, event.operation.revision);
    } else if (event.type === "role" && event.role !== "paused") {
      const others = this.leaders.filter((name) => name !== event.member);
      this.leaders = event.role === "leader" ? [...others, event.member] : others;
    }
    this.#sink?.(event);
  }

  /** Returns an unused client number, above all planned ones. */
  freshClient(): number {
    return this.#nextClient++;
  }

  /** Returns an unused call id, above all planned ones. */
  freshCall(): number {
    return this.#nextCall++;
  }

  /** Returns an unused watch number, starting at 1. */
  freshWatch(): number {
    return this.#nextWatch++;
  }
}
