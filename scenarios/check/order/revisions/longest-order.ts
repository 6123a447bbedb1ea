/*
 * Explains a violation in a history with revisions: it builds a legal order until no answered call fits any more, and
 * tells for each call that could be next why it does not. The verdict does not depend on this.
 *
 * The revisions determine the place of each answered call. The writers of all other revisions come from a verified order
 * of the longest beginning of the history that has one.
 */

import { compileHistory } from "../../../history/compile-history.ts";
import { kvText, operationText } from "../../../history/operation-text.ts";
import { answerWrote, type CompactHistory, never, type Op } from "../../../history/operations.ts";
import { quoteKey } from "../../../workloads/texts.ts";
import { type CallText, type LongestOrder, orderShownMax, type Violation } from "../../verdict.ts";
import { otherClient, ReplayStore } from "../replay-store.ts";
import type { Order } from "../verify-order.ts";
import { gapOrder } from "./operations-by-revision.ts";

/** A call, or the name of a lease that expires. */
type Entry = Op | string;

interface Sources {
  /** See `verifyOrder`. */
  readonly seenAt: ArrayLike<number>;
  /** Returns a verified order of a beginning of the history; undefined if it finds none. */
  readonly orderOf: (beginning: CompactHistory) => Order | undefined;
}

/** Limit for the events of all beginnings that are checked. Two beginnings are always allowed, and mostly suffice. */
const eventsCheckedMax = 500_000;
const keysShownMax = 3;

export function longestOrder(history: CompactHistory, violation: Violation, sources: Sources): LongestOrder {
  const order = new LegalOrder(history, sources.seenAt);
  const mayHaveUnanswered = ({ outcome, step }: Op): boolean => outcome === "unknown" || step.kind === "grant";
  const beginning =
    history.ops.some(mayHaveUnanswered) || history.otherRevisions.size > 0
      ? longestBeginning(history, violation, sources.orderOf)
      : undefined;
  const unanswered = beginning && unansweredByRevision(history, beginning);
  for (;;) {
    if (order.addAnswered(order.revision)) continue;
    const entry = unanswered?.get(order.revision)?.shift();
    if (entry !== undefined) order.addUnanswered(entry);
    else if (!order.addAnswered(order.revision + 1)) return order.describe(violation);
  }
}

interface OrderedBeginning {
  readonly history: CompactHistory;
  readonly order: Order;
}

/** A binary search. It first tries the last answer of the violation, where the history mostly becomes impossible. */
function longestBeginning(
  whole: CompactHistory,
  { calls }: Violation,
  orderOf: Sources["orderOf"],
): OrderedBeginning | undefined {
  const suspect = whole.ops
    .filter(({ id, ret }) => ret < never && calls.includes(id))
    .sort(byReturn)
    .at(-1);
  const guesses = suspect === undefined ? [] : [suspect.ret, suspect.ret + 1];
  let [low, high] = [0, whole.events.length];
  let found: OrderedBeginning | undefined;
  for (let tries = Math.max(2, eventsCheckedMax / high); tries > 0 && low + 1 < high; tries--) {
    const length = guesses.find((guess) => guess > low && guess < high) ?? (low + high) >>> 1;
    const history = beginningOf(whole, length, suspect);
    const order = orderOf(history);
    if (order === undefined) high = length;
    else [low, found] = [length, { history, order }];
  }
  return found;
}

/**
 * The first events of a history. A call that returns later must not count as unanswered, because it would be taken for
 * the writer of other revisions. So it keeps its answer if earlier answers may depend on it, and is left out otherwise.
 */
function beginningOf({ events, ops }: CompactHistory, length: number, suspect: Op | undefined): CompactHistory {
  let seen = 0;
  for (const event of events.slice(0, length)) {
    if (event.type === "watchReply" || (event.type === "return" && event.outcome === "ok")) {
      seen = Math.max(seen, event.revision);
    }
  }
  const isNeeded = (op: Op): boolean => op.revision <= seen && (op.answer?.op === "leaseGrant" || wrote(op) !== false);
  const isKept = (op: Op): boolean => op.ret < length || op.ret === never || (op !== suspect && isNeeded(op));
  const kept = new Set(ops.filter((op) => op.call < length && isKept(op)).map(({ id }) => id));
  return compileHistory(
    events.filter((event, at) =>
      event.type === "call" || event.type === "return"
        ? kept.has(event.id)
        : at < length || event.type === "otherWrites",
    ),
  );
}

/** The expiries and unanswered calls of that order, by the revision that they follow. */
function unansweredByRevision(whole: CompactHistory, { history, order }: OrderedBeginning): Map<number, Entry[]> {
  // The calls of a beginning have other numbers for their keys.
  const unanswered = new Map(whole.ops.filter(({ ret }) => ret === never).map((op) => [op.id, op]));
  const store = new ReplayStore(history, { keepPast: history.readsPast, keepTrail: false });
  const found = new Map<number, Entry[]>();
  for (const position of Array.from(order.entries)) {
    const [op, lease = ""] = [history.ops[position], order.expiries[-1 - position]];
    const entry = op === undefined ? lease : unanswered.get(op.id);
    if (entry !== undefined) found.set(store.revision, [...(found.get(store.revision) ?? []), entry]);
    if (op === undefined) store.expire(lease);
    else store.run(op.step, op.answer);
  }
  return found;
}

/** An order that respects real time, and in which every answer is correct. */
class LegalOrder {
  readonly #history: CompactHistory;
  readonly #seenAt: ArrayLike<number>;
  readonly #store: ReplayStore;
  readonly #entries: Entry[] = [];
  /** The answered calls that real time allows as the next entry. */
  readonly #ready: Op[] = [];
  /** The position in `ops` of the first call that has not been ready. */
  #next = 0;
  /** Why a call did not fit at the revision that it reports. */
  readonly #reasons = new Map<Op, string>();

  constructor(history: CompactHistory, seenAt: ArrayLike<number>) {
    this.#history = history;
    this.#seenAt = seenAt;
    this.#store = new ReplayStore(history, { keepPast: history.readsPast, keepTrail: true });
    this.#store.explaining = true;
  }

  get revision(): number {
    return this.#store.revision;
  }

  /** Adds a call that reports this revision, which is the current or the next one. Returns false if none fits. */
  addAnswered(revision: number): boolean {
    this.#admitCalls();
    const writes = revision > this.revision;
    const due = this.#ready.filter((op) => op.revision === revision && wrote(op) !== !writes);
    // Of two writes that claim one revision, the one that returned first gets it.
    const added = due.sort(writes ? byReturn : gapOrder).find((op) => this.#add(op));
    if (added !== undefined) this.#ready.splice(this.#ready.indexOf(added), 1);
    return added !== undefined;
  }

  /** Leaves out an entry that does not fit. */
  addUnanswered(entry: Entry): void {
    if (typeof entry === "string") {
      if (this.#store.expire(entry)) this.#entries.push(entry);
    } else if (entry.index < this.#next) this.#add(entry);
  }

  /** The calls of the violation come first among the rejected ones. */
  describe({ calls }: Violation): LongestOrder {
    const rank = ({ id }: Op): number => (calls.includes(id) ? 0 : 1);
    const rejected = this.#ready.toSorted((a, b) => rank(a) - rank(b) || byReturn(a, b)).slice(0, orderShownMax);
    const keys = new Set(rejected.flatMap(({ step }) => (step.high === step.low + 1 ? step.low : [])));
    const records = [...keys].slice(0, keysShownMax).map((key) => {
      const record = this.#store.record(key);
      return record === undefined ? `${quoteKey(this.#history.keys[key] ?? "")} is absent` : kvText(record);
    });
    return {
      length: this.#entries.length,
      last: this.#entries.slice(-orderShownMax).map(textOf),
      state: [`revision ${this.revision}`, ...records].join(", "),
      rejected: rejected.map((op) => ({ ...textOf(op), reason: this.#reasons.get(op) ?? this.#revisionText(op) })),
    };
  }

  /** A call is ready when the order has all calls that had returned before it. */
  #admitCalls(): void {
    const { ops } = this.#history;
    let firstReturn = this.#ready.reduce((first, { ret }) => Math.min(first, ret), never);
    for (let op = ops[this.#next]; op !== undefined && op.call < firstReturn; op = ops[++this.#next]) {
      if (op.role !== "ordered" || op.outcome !== "ok") continue;
      this.#ready.push(op);
      firstReturn = Math.min(firstReturn, op.ret);
    }
  }

  #add(op: Op): boolean {
    const mark = this.#store.mark();
    const reason = this.#run(op);
    if (reason === undefined) this.#entries.push(op);
    else {
      this.#reasons.set(op, reason);
      this.#store.undo(mark);
    }
    return reason === undefined;
  }

  /** @returns why the call does not fit; undefined if it does */
  #run(op: Op): string | undefined {
    const before = this.revision;
    if ((this.#seenAt[before + 1] ?? never) < op.call) {
      return `revision ${before + 1} had been observed before it was called`;
    }
    if (!this.#store.run(op.step, op.answer)) {
      const { expected, actual } = this.#store.mismatch ?? { expected: "another answer", actual: "this one" };
      return `at revision ${before}: expected ${expected}, got ${actual}`;
    }
    if (op.answer === undefined || this.revision === op.revision) return undefined;
    return `it reports revision ${op.revision}, but it leads to revision ${this.revision}`;
  }

  #revisionText(op: Op): string {
    return wrote(op) === true
      ? `it wrote revision ${op.revision}, but the next revision is ${this.revision + 1}`
      : `it reports revision ${op.revision}, but the store is at revision ${this.revision}`;
  }
}

const byReturn = (a: Op, b: Op): number => a.ret - b.ret;
/** Undefined for a revoke, whose answer does not show it. */
const wrote = ({ answer }: Op): boolean | undefined => answer !== undefined && answerWrote(answer);

function textOf(entry: Entry): CallText {
  if (typeof entry === "string") {
    return { call: 0, text: entry === otherClient ? "another client writes" : `lease ${entry} expires` };
  }
  const outcome = entry.outcome === "ok" ? `revision ${entry.revision}` : "no answer";
  return { call: entry.id, text: `call ${entry.id}: ${operationText(entry.step.source)} · ${outcome}` };
}
