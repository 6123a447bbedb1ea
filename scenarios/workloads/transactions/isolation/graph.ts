/*
 * The dependencies between transactions. An edge says that one must precede another in every serial order.
 *
 * Where many transactions precede many others, the edges pass through a hub, so that their number stays linear.
 */
import { firstIndex } from "../../../binary-search.ts";
import type { Level } from "./levels.ts";
import type { TransactionTable } from "./table.ts";

/**
 * - ww: the second overwrites a write of the first.
 * - wr: the second reads a write of the first.
 * - wwBySnapshot: a third transaction sees the first, but reads the second's write to a register that both have written.
 * - update: an rw edge whose first transaction also writes the key. Under snapshot isolation, its write comes first.
 * - rw: the first reads a version that a write of the second replaces.
 * - realTime: the first returned before the second was called.
 * - rwByTime: an rw edge, for which only real time shows that the write came after the version that was read.
 * - session: one client made both, and the first had returned.
 * - onward: leaves a hub, and continues the edge that has led there.
 */
export const kinds = {
  ww: 0,
  wr: 1,
  wwBySnapshot: 2,
  update: 3,
  rw: 4,
  realTime: 5,
  rwByTime: 6,
  session: 7,
  onward: 8,
} as const;

/** Such an edge says only that the first transaction took its snapshot before the second committed. */
export const isMissedWrite = (kind: number): boolean => kind === kinds.rw || kind === kinds.rwByTime;

/** The kinds of edges that an order must respect at a level, as one bit for each. */
export function kindsOf({ isolation, order }: Level): number {
  const binding: number[] = [kinds.ww, kinds.wr, kinds.onward];
  if (isolation !== "read-committed") binding.push(kinds.wwBySnapshot, kinds.update, kinds.rw);
  if (order !== "any") binding.push(kinds.session);
  if (order === "real-time") binding.push(kinds.realTime);
  if (order === "real-time" && isolation !== "read-committed") binding.push(kinds.rwByTime);
  return binding.reduce((bits, kind) => bits | (1 << kind), 0);
}

/** A dependency between two transactions, with the steps that cause it. Real time and sessions have no steps. */
export interface Dependency {
  readonly kind: number;
  readonly from: number;
  readonly to: number;
  readonly fromStep: number;
  readonly toStep: number;
}

export const noStep = -1;

export class Graph {
  /** The nodes below this number are transactions, and the others are hubs. */
  readonly transactions: number;
  nodes: number;
  /** By edge. */
  readonly froms: number[] = [];
  readonly tos: number[] = [];
  readonly kinds: number[] = [];
  readonly fromSteps: number[] = [];
  readonly toSteps: number[] = [];
  readonly #table: TransactionTable;

  constructor(table: TransactionTable) {
    this.#table = table;
    this.transactions = table.outcomes.length;
    this.nodes = this.transactions;
  }

  /** Adds an edge between the transactions of two steps, unless they are the same. */
  link(kind: number, fromStep: number, toStep: number): void {
    const [from, to] = [this.#table.ownerOf(fromStep), this.#table.ownerOf(toStep)];
    if (from !== to) this.#add(kind, from, to, fromStep, toStep);
  }

  /** The read shows `shown` in place of `hidden`. The edge keeps the read as its second step. */
  linkHidden(hidden: number, shown: number, read: number): void {
    const [from, to] = [this.#table.ownerOf(hidden), this.#table.ownerOf(shown)];
    if (from !== to) this.#add(kinds.wwBySnapshot, from, to, hidden, read);
  }

  /** Each read precedes each write. No transaction may have both. */
  linkAll(reads: readonly number[], writes: readonly number[]): void {
    if (reads.length === 0 || writes.length === 0) return;
    const hub = this.nodes++;
    for (const read of reads) this.#add(kinds.rw, this.#table.ownerOf(read), hub, read, noStep);
    for (const write of writes) this.#add(kinds.onward, hub, this.#table.ownerOf(write), noStep, write);
  }

  /** Each call gets a hub, which leads to its transaction and to the hub of the next call. */
  linkByTime(): void {
    const { calls, returns, outcomes } = this.#table;
    const first = this.nodes;
    this.nodes += this.transactions;
    for (let at = 0; at < this.transactions; at++) {
      this.#add(kinds.onward, first + at, at, noStep, noStep);
      if (at > 0) this.#add(kinds.onward, first + at - 1, first + at, noStep, noStep);
      const ret = returns[at] ?? 0;
      const later = outcomes[at] === "ok" ? firstIndex(calls, (call) => call > ret) : this.transactions;
      if (later < this.transactions) this.#add(kinds.realTime, at, first + later, noStep, noStep);
    }
  }

  /** A transaction without an answer may commit after the later ones of its client. */
  linkBySession(): void {
    const { sessions, outcomes } = this.#table;
    const latest = new Map<number, number>();
    for (const [at, session] of sessions.entries()) {
      if (session === undefined) continue;
      const previous = latest.get(session);
      if (previous !== undefined) this.#add(kinds.session, previous, at, noStep, noStep);
      if (outcomes[at] === "ok") latest.set(session, at);
    }
  }

  /** Joins the first and the last edge of a way through hubs. Without a hub, both are the same. */
  dependencyOf(first: number, last: number): Dependency {
    return {
      ...{ kind: this.kinds[first] ?? 0, from: this.froms[first] ?? 0, to: this.tos[last] ?? 0 },
      ...{ fromStep: this.fromSteps[first] ?? noStep, toStep: this.toSteps[last] ?? noStep },
    };
  }

  #add(kind: number, from: number, to: number, fromStep: number, toStep: number): void {
    this.kinds.push(kind);
    this.froms.push(from);
    this.tos.push(to);
    this.fromSteps.push(fromStep);
    this.toSteps.push(toStep);
  }
}
