/*
 * The events of one watch by revision, as a condition on the order of writes. It has those rules of watch-reader.ts
 * whose result depends on the order, in a form that the search can test one revision at a time.
 */
import type { HistoryWatchEvent } from "../../../history/history.ts";
import type { Watch } from "../../../history/operations.ts";
import type { LogChange, LogEntry, RevisionLog } from "../../revision-log.ts";
import { dueMsOf, hidesCreation, mayBeCompacted, mustDeliver, type WatchContext } from "../../watch-reader.ts";
import { sameKv, sameOptional } from "../key-values.ts";

/** "differs in every order" refers to the orders that agree with the earlier events of the watch. */
export type Agreement = "agrees" | "differs" | "differs in every order";

interface Delivery {
  readonly events: HistoryWatchEvent[];
  /** Position of the reply in the history. */
  readonly at: number;
}

export class WatchObservation {
  readonly #context: WatchContext;
  readonly #open: Watch["open"];
  /** The first delivery of each revision. */
  readonly #deliveries = new Map<number, Delivery>();
  /** For each key, the revision of its first event. */
  readonly #firstEvents = new Map<string, number>();
  /** The first revision that the watch must deliver; 0 if it was never created. */
  #start: number;
  /** The highest revision of an event or a progress notification. */
  #covered = 0;
  readonly #dueMs: number | undefined;

  constructor(context: WatchContext, watch: Watch) {
    this.#context = context;
    this.#open = watch.open;
    this.#start = Math.max(0, watch.open.startRevision ?? 0);
    for (const { at, reply } of watch.replies) {
      if (reply.created && this.#start === 0) this.#start = reply.revision + 1;
      for (const event of reply.events) this.#add(event, at);
      if (reply.progress) this.#covered = Math.max(this.#covered, reply.revision);
      if (reply.canceled) return;
    }
    this.#dueMs = dueMsOf(context, watch);
  }

  /** Returns the first revision at which the watch contradicts the log, or undefined if there is none. */
  firstDifference(log: RevisionLog): number | undefined {
    return log.entries.find((entry) => entry !== undefined && this.compare(entry) !== "agrees")?.revision;
  }

  compare(entry: Omit<LogEntry, "endedLease">): Agreement {
    const { revision, op } = entry;
    const isAnswered = op?.outcome === "ok";
    const isDue = isAnswered && this.#dueMs !== undefined && op.retMs <= this.#dueMs;
    if (this.#start === 0 || revision < this.#start || (revision > this.#covered && !isDue)) return "agrees";
    const wanted = entry.changes.filter((change) => mustDeliver(this.#open, change));
    const { events, at } = this.#deliveries.get(revision) ?? { events: [], at: 0 };
    if (wanted.length !== events.length || wanted.some(({ key }, position) => key !== events[position]?.kv.key)) {
      return isAnswered && op.step.kind === "put" ? "differs in every order" : "differs";
    }
    const wrong = wanted.find((change, position) => !this.#shows(events[position], change, { revision, at }));
    if (wrong === undefined) return "agrees";
    // An earlier event shows the key before the write, unless a filter hides later changes.
    const { noPut, noDelete } = this.#open;
    const isKnown = !noPut && !noDelete && (this.#firstEvents.get(wrong.key) ?? revision) < revision;
    return isKnown && isAnswered && op.step.kind !== "revoke" ? "differs in every order" : "differs";
  }

  #add(event: HistoryWatchEvent, at: number): void {
    const { key, modRevision } = event.kv;
    const delivery = this.#deliveries.get(modRevision);
    if (delivery === undefined) this.#deliveries.set(modRevision, { events: [event], at });
    else if (delivery.at === at) delivery.events.push(event);
    if (!this.#firstEvents.has(key)) this.#firstEvents.set(key, modRevision);
    this.#covered = Math.max(this.#covered, modRevision);
  }

  #shows(event: HistoryWatchEvent | undefined, change: LogChange, where: { revision: number; at: number }): boolean {
    if (event === undefined || hidesCreation(event, change)) return false;
    const same =
      change.kv === undefined ? event.type === "delete" : event.type === "put" && sameKv(event.kv, change.kv);
    if (!same || !this.#open.prevKv) return same;
    return (
      sameOptional(change.before, event.prevKv) || (event.prevKv === undefined && mayBeCompacted(this.#context, where))
    );
  }
}
