/*
 * Runs the transactions in the current order, up to the first step that the order does not explain. After a change of
 * the order, it goes back only as far as the change reaches.
 */
import { noStep } from "./graph.ts";
import type { Level } from "./levels.ts";
import type { Arrow, PointOrder, Work } from "./point-order.ts";
import type { Points } from "./points.ts";
import { groupsOf, intAt, itemAt, type TransactionHistory } from "./table.ts";
import type { Versions } from "./versions.ts";

/** What an order is searched for. */
export interface Problem {
  readonly history: TransactionHistory;
  readonly versions: Versions;
  readonly level: Level;
}

/** The registers, as the points before a position leave them. */
export class Replay {
  readonly #problem: Problem;
  readonly #points: Points;
  readonly #order: PointOrder<Arrow>;
  readonly #work: Work;
  /** By transaction. */
  readonly #firstSteps: Int32Array;
  /** By key: its first and its latest write. */
  readonly #first: Int32Array;
  readonly #latest: Int32Array;
  /** By write: its neighbours among the writes of its key. */
  readonly #previous: Int32Array;
  readonly #next: Int32Array;
  /** The writes so far. By position: how many precede it. */
  readonly #applied: number[] = [];
  readonly #appliedBefore: Int32Array;
  #position = 0;

  constructor(problem: Problem, points: Points, order: PointOrder<Arrow>, work: Work) {
    const { table } = problem.history;
    this.#problem = problem;
    this.#points = points;
    this.#order = order;
    this.#work = work;
    this.#firstSteps = groupsOf(table.owners, table.outcomes.length).starts;
    this.#first = new Int32Array(table.keyCount);
    this.#latest = new Int32Array(table.keyCount).fill(noStep);
    this.#previous = new Int32Array(table.keys.length);
    this.#next = new Int32Array(table.keys.length);
    this.#appliedBefore = new Int32Array(order.sequence.length);
  }

  /**
   * Returns a read that finds another value, or a write whose key has changed since the snapshot of its transaction.
   * Undefined: the order explains the history.
   */
  nextMisfit(): number | undefined {
    const { sequence } = this.#order;
    this.#rewind(Math.min(this.#position, this.#order.takeFirstChange()));
    for (; this.#position < sequence.length; this.#position++) {
      this.#appliedBefore[this.#position] = this.#applied.length;
      const point = intAt(sequence, this.#position);
      const misfit = this.#read(this.#points.startingAt(point)) ?? this.#write(this.#points.committingAt(point));
      if (misfit !== undefined) return misfit;
    }
    return undefined;
  }

  /** The write that the key currently has, or `noStep`. */
  latestOf(key: number): number {
    return intAt(this.#latest, key);
  }

  /** The write that has replaced this one. `noStep` stands for the initial value. */
  successorOf(key: number, write: number): number {
    return write === noStep ? intAt(this.#first, key) : intAt(this.#next, write);
  }

  #rewind(position: number): void {
    const { table } = this.#problem.history;
    for (const write of this.#applied.splice(intAt(this.#appliedBefore, position)).reverse()) {
      this.#latest[table.keyAt(write)] = intAt(this.#previous, write);
    }
    this.#position = position;
  }

  /** The links already explain each read of a list, and `Versions` has checked the reads of a transaction's own writes. */
  #read(transaction: number | undefined): number | undefined {
    const { history, versions, level } = this.#problem;
    const { table, data } = history;
    if (transaction === undefined || !("initial" in data)) return undefined;
    const end = intAt(this.#firstSteps, transaction + 1);
    for (let step = intAt(this.#firstSteps, transaction); step < end; step++) {
      this.#work.done++;
      if (table.isWrite[step] || versions.ownBefore[step] !== noStep) continue;
      const latest = this.latestOf(table.keyAt(step));
      if (table.valueAt(step) === (latest === noStep ? data.initial : table.valueAt(latest))) continue;
      const isCommitted = (write: number): boolean => this.commitPositionOf(write) < this.#position;
      if (level.isolation !== "read-committed" || !versions.sourcesOf(step).some(isCommitted)) return step;
    }
    return undefined;
  }

  #write(transaction: number | undefined): number | undefined {
    const { history, versions } = this.#problem;
    const { table } = history;
    if (transaction === undefined || itemAt(table.outcomes, transaction) === "failed") return undefined;
    const end = intAt(this.#firstSteps, transaction + 1);
    for (let step = intAt(this.#firstSteps, transaction); step < end; step++) {
      this.#work.done++;
      if (!table.isWrite[step] || versions.ownAfter[step] !== noStep) continue;
      const key = table.keyAt(step);
      const latest = this.latestOf(key);
      if (this.commitPositionOf(latest) > intAt(this.#order.positions, transaction)) return step;
      if (latest === noStep) this.#first[key] = step;
      else this.#next[latest] = step;
      this.#previous[step] = latest;
      this.#latest[key] = step;
      this.#applied.push(step);
    }
    return undefined;
  }

  /** The initial value precedes every position. */
  commitPositionOf(write: number): number {
    const { table } = this.#problem.history;
    return write === noStep ? -1 : intAt(this.#order.positions, this.#points.commitOf(table.ownerOf(write)));
  }
}
