/*
 * Selects the order with which watches, serializable reads and leases are compared. The answers often allow several
 * orders: two leases that expire at revisions 7 and 8 can do so in either order. An observation that contradicts the
 * first order is therefore wrong only if no other legal order agrees with it.
 *
 * An observer is one watch, or all serializable reads together. If no order agrees with all observers, they are added
 * one by one, each up to its first wrong revision. One wrong watch then does not discredit the others.
 *
 * If this search reaches its limit, the verdict is unknown. If two observers contradict only each other, the verdict
 * names one of them.
 */
import { type CompactHistory, never, type Op, type Watch } from "../../history/operations.ts";
import { buildLog, changesOf, type RevisionLog } from "../revision-log.ts";
import { checkReads, mayDependOnOrder, showsState, staleReadsOf, stateOf } from "../stale-reads.ts";
import type { Violation } from "../verdict.ts";
import { readWatches, type WatchContext, type WatchFindings } from "../watch-reader.ts";
import type { Decision } from "./linearizable.ts";
import type { ReplayStore } from "./replay-store.ts";
import { type RevisionClaims, trustedClaims } from "./revisions/revision-claims.ts";
import { orderByRevision } from "./revisions/revision-order.ts";
import { type Agreement, WatchObservation } from "./revisions/watch-observation.ts";
import { verifyOrder } from "./verify-order.ts";

export interface Fit {
  readonly log: RevisionLog;
  /** Contains only those facts and scopes that the log agrees with. */
  readonly claims: RevisionClaims | undefined;
  readonly watches: WatchFindings;
  readonly wrongReads: readonly Violation[];
  /** True if a watch contradicts the log, and the search for another order reached its limit. */
  readonly watchesUnsettled: boolean;
  /** The same for serializable reads. */
  readonly readsUnsettled: boolean;
}

interface Observer {
  readonly firstDifference: (log: RevisionLog) => number | undefined;
  /** The order must agree with the observer up to this revision. */
  upTo: number;
  /** What is known about the revision after `upTo`. */
  next: "agrees" | "wrong" | "unsettled";
}
interface WatchObserver extends Observer {
  readonly observation: WatchObservation;
}

/** Searches only if the order of the decision contradicts an observation. */
export function fitOrder(context: WatchContext, { order, claims, steps }: Decision, stepsMax: number): Fit {
  const { history } = context;
  const log = buildLog(history, order);
  const whole = { entries: log.entries, exactUpTo: log.exact ? never : 0 };
  const watches = readWatches(context, () => whole);
  const wrongReads = checkReads(staleReadsOf(history), log, never);
  const agrees = watches.violations.length === 0 && !wrongReads.some(mayDependOnOrder);
  // If each revision has an answered write, all legal orders have the same log.
  if (agrees || order === undefined || claims === undefined || claims.unclaimed === 0) {
    return { log, claims, watches, wrongReads, watchesUnsettled: false, readsUnsettled: false };
  }
  return new Fitter(context, { log, claims }, stepsMax - steps).run();
}

class Fitter {
  readonly #context: WatchContext;
  readonly #history: CompactHistory;
  readonly #claims: RevisionClaims;
  readonly #reads: Observer;
  readonly #watches = new Map<Watch, WatchObserver>();
  /** Agrees with each observer up to its `upTo`. */
  #log: RevisionLog;
  #stepsLeft: number;

  constructor(
    context: WatchContext,
    first: { readonly log: RevisionLog; readonly claims: RevisionClaims },
    stepsMax: number,
  ) {
    this.#context = context;
    this.#history = context.history;
    this.#claims = first.claims;
    this.#log = first.log;
    this.#stepsLeft = stepsMax;
    const reads = staleReadsOf(this.#history).sort((a, b) => stateOf(a) - stateOf(b));
    this.#reads = { firstDifference: (log) => firstWrongState(reads, log), upTo: never, next: "agrees" };
    for (const watch of this.#history.watches) {
      const observation = new WatchObservation(context, watch);
      const firstDifference = (log: RevisionLog): number | undefined => observation.firstDifference(log);
      this.#watches.set(watch, { observation, firstDifference, upTo: never, next: "agrees" });
    }
  }

  run(): Fit {
    const observers = [this.#reads, ...this.#watches.values()];
    const isSettled = observers.every((observer) => observer.firstDifference(this.#log) === undefined);
    const together = isSettled ? "agrees" : this.#search(this.#stepsLeft);
    if (together === "agrees") return this.#result();
    for (const observer of observers) observer.upTo = 0;
    for (const observer of observers) this.#add(observer);
    // One of the observers is certainly wrong, so the limit must not turn the violation into "unknown".
    if (together === "wrong" && !observers.some(({ next }) => next === "wrong")) {
      const suspect = observers.find(({ next }) => next === "unsettled");
      if (suspect !== undefined) suspect.next = "wrong";
    }
    return this.#result();
  }

  /** Makes the order agree with the observer for as many revisions as possible. */
  #add(observer: Observer): void {
    observer.upTo = never;
    let revision = observer.firstDifference(this.#log);
    // Each search leaves half of the steps for the later ones.
    if (revision === undefined || this.#search(this.#stepsLeft / 2) === "agrees") {
      revision = observer.firstDifference(this.#log);
    }
    while (revision !== undefined) {
      observer.upTo = revision;
      const found = this.#search(this.#stepsLeft / 2);
      const later = observer.firstDifference(this.#log);
      if (found !== "agrees" || (later !== undefined && later <= revision)) {
        observer.upTo = revision - 1;
        observer.next = found === "unsettled" ? "unsettled" : "wrong";
        return;
      }
      revision = later;
    }
    observer.upTo = never;
  }

  /** Searches for an order that agrees with each observer up to its `upTo`, and keeps its log. */
  #search(stepsMax: number): Observer["next"] {
    if (stepsMax <= 0) return "unsettled";
    const placed = orderByRevision(this.#history, this.#trustedClaims(), {
      firmOnly: false,
      observed: { readsUpTo: this.#reads.upTo, compareWatches: (store, op) => this.#compareWatches(store, op) },
      stepsMax,
    });
    this.#stepsLeft -= placed.steps;
    if (placed.type === "contradiction") return "wrong";
    if (placed.type === "exhausted" || verifyOrder(this.#history, placed.order, this.#claims.seenAt) !== undefined) {
      return "unsettled";
    }
    this.#log = buildLog(this.#history, placed.order);
    return "agrees";
  }

  #trustedClaims(): RevisionClaims {
    const watchUpTo = (watch: Watch): number => this.#watches.get(watch)?.upTo ?? 0;
    return trustedClaims(this.#history, this.#claims, { readsUpTo: this.#reads.upTo, watchUpTo });
  }

  #compareWatches(store: ReplayStore, op: Op | undefined): Agreement {
    const { revision } = store;
    const changes = changesOf(store, this.#history.keys, (key) => store.recordAt(key, revision - 1));
    const entry = { revision, changes, complete: true, op };
    let result: Agreement = "agrees";
    for (const { observation, upTo } of this.#watches.values()) {
      const agreement = revision <= upTo ? observation.compare(entry) : "agrees";
      if (agreement === "differs in every order") return agreement;
      if (agreement === "differs") result = agreement;
    }
    return result;
  }

  /** After its first wrong revision, a watch is compared only with what answered writes report. */
  #result(): Fit {
    const log = this.#log;
    const answered = buildLog(this.#history, undefined).entries;
    const watches = readWatches(this.#context, (watch) => {
      const exactUpTo = exactUpToOf(this.#watches.get(watch));
      if (exactUpTo >= log.maxRevision) return { entries: log.entries, exactUpTo: never };
      const entries = log.entries.map((entry, revision) => (revision <= exactUpTo ? entry : answered[revision]));
      return { entries, exactUpTo };
    });
    return {
      log,
      claims: this.#trustedClaims(),
      watches,
      wrongReads: checkReads(staleReadsOf(this.#history), log, exactUpToOf(this.#reads)),
      watchesUnsettled: [...this.#watches.values()].some(({ next }) => next !== "agrees"),
      readsUnsettled: this.#reads.next !== "agrees",
    };
  }
}

/** Returns the last revision at which a difference between the observer and the log is a violation. */
function exactUpToOf(observer: Observer | undefined): number {
  if (observer === undefined) return never;
  return observer.next === "wrong" ? observer.upTo + 1 : observer.upTo;
}

/** @param reads sorted by the revision whose state they show */
function firstWrongState(reads: readonly Op[], { past }: RevisionLog): number | undefined {
  const wrong = past === undefined ? undefined : reads.find((read) => !showsState(past, read));
  return wrong === undefined ? undefined : stateOf(wrong);
}
