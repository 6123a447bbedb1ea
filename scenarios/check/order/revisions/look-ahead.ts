/*
 * Tells by counting that the search for the writers of unclaimed revisions cannot continue from a state.
 *
 * Each unanswered write that is left becomes a job with an interval of revisions: it cannot stand before its call, and
 * the known states of its key need it or have room for it (key-demands.ts). In every legal order, each needed job has a
 * revision of its own, and each revision has a job of its own. Both are matchings of intervals, which the earliest
 * deadline first decides exactly. The intervals may be too wide, but never too narrow, so no legal order is lost.
 */

import { firstIndex } from "../../../binary-search.ts";
import { type CompactHistory, mayWrite, type Op, type Step } from "../../../history/operations.ts";
import type { ReplayStore } from "../replay-store.ts";
import { countBetween, openEnd } from "./key-constraints.ts";
import { type Demand, KeyDemands } from "./key-demands.ts";
import type { KeyFacts } from "./key-facts.ts";
import type { RevisionClaims } from "./revision-claims.ts";

export interface Knowledge {
  readonly claims: RevisionClaims;
  readonly facts: readonly KeyFacts[];
  /** For each operation, the only revision that it can have written; 0: not known. */
  readonly reserved: Int32Array;
}

/** An interval of positions in the list of open revisions. */
interface Job {
  readonly first: number;
  readonly last: number;
  readonly isNeeded: boolean;
}

/** The unanswered writes of one key, sorted by call. A transaction can be in both lists. */
interface KeyWrites {
  readonly key: number;
  readonly demands: KeyDemands;
  readonly puts: Op[];
  readonly deletes: Op[];
}

export class LookAhead {
  /** The unclaimed revisions, without those of which an answer shows the put. */
  readonly #open: readonly number[];
  readonly #keys: readonly KeyWrites[];
  /** Writes that may take any revision after their call, and grants, because each lease can end once. */
  readonly #others: Op[] = [];
  readonly #deadline: Int32Array;

  constructor(history: CompactHistory, { claims, facts, reserved }: Knowledge) {
    const ops = history.ops.filter(({ role, outcome }) => role === "ordered" && outcome !== "failed");
    const isCounted = countedKeys(history, ops);
    const unclaimed: number[] = [];
    for (let revision = history.startRevision + 1; revision <= claims.maxRevision; revision++) {
      if (claims.writers[revision] === -1) unclaimed.push(revision);
    }
    const shown = new Set(facts.flatMap(({ puts }, key) => (isCounted[key] ? puts : [])));
    this.#open = unclaimed.filter((revision) => !shown.has(revision));
    this.#deadline = claims.deadline;
    const byKey = facts.map((known, key): KeyWrites | undefined =>
      isCounted[key] ? { key, demands: new KeyDemands(known, unclaimed), puts: [], deletes: [] } : undefined,
    );
    for (const op of ops) {
      if (op.step.kind === "grant") this.#others.push(op);
      if (op.outcome !== "unknown" || !mayWrite(op.step) || shown.has(reserved[op.index] as number)) continue;
      const writes = writesOf(op.step);
      const list = byKey[writes[0]?.low ?? -1];
      if (list === undefined) this.#others.push(op);
      if (writes.some(({ kind }) => kind === "put")) list?.puts.push(op);
      if (writes.some(({ kind }) => kind === "delete")) list?.deletes.push(op);
    }
    this.#keys = byKey.filter((list) => list !== undefined);
  }

  /**
   * @param used 1 for each operation that is placed
   * @returns whether no order can continue from the store's revision, and the number of intervals that were compared
   */
  check(store: ReplayStore, used: Uint8Array): { readonly isDeadEnd: boolean; readonly work: number } {
    const start = this.#positionFrom(store.revision + 1);
    const last = this.#open.length - 1;
    const releasesOf = (ops: readonly Op[]): number[] =>
      ops
        .filter((op) => used[op.index] === 0 || op.step.kind === "grant")
        .map(({ call }) => firstIndex(this.#open, (revision) => (this.#deadline[revision] as number) >= call));
    const jobs = releasesOf(this.#others).map(
      (first): Job => ({ first: Math.max(start, first), last, isNeeded: false }),
    );
    let work = 0;
    for (const { key, demands, puts, deletes } of this.#keys) {
      const [putReleases, deleteReleases] = [releasesOf(puts), releasesOf(deletes)];
      const deletesFrom = this.#open[deleteReleases[0] ?? this.#open.length] ?? openEnd;
      const found = demands.after(store.revision, store.record(key), { puts: putReleases.length, deletesFrom });
      if (found === undefined) return { isDeadEnd: true, work: work + jobs.length };
      this.#addJobs(jobs, found.puts, putReleases);
      this.#addJobs(jobs, found.deletes, deleteReleases);
      work += found.puts.length + found.deletes.length;
    }
    jobs.sort((a, b) => a.last - b.last);
    const needed = jobs.filter(({ isNeeded }) => isNeeded);
    const isDeadEnd = matched(needed, last) < needed.length || matched(jobs, last) < this.#open.length - start;
    return { isDeadEnd, work: work + jobs.length };
  }

  /**
   * The n-th write that takes effect cannot stand before the n-th call. Room is limited by the writes that later demands
   * need.
   *
   * @param releases for each write that is left, the first position after its call; ascending
   */
  #addJobs(jobs: Job[], demands: readonly Demand[], releases: readonly number[]): void {
    let rank = demands.filter(({ kind }) => kind === "needed").length;
    let spare = releases.length;
    for (const demand of demands.toReversed()) {
      const first = this.#positionFrom(demand.first);
      const last = this.#positionFrom(demand.last + 1) - 1;
      const available = countBetween(releases, 0, last);
      const from = (number: number): number => Math.max(first, releases[number] ?? this.#open.length);
      if (demand.kind === "needed") {
        spare = Math.min(spare, available - rank);
        jobs.push({ first: from(--rank), last, isNeeded: true });
        continue;
      }
      const room = Math.min(spare, available - rank, last - first + 1);
      for (let extra = 0; extra < room; extra++) jobs.push({ first: from(rank + extra), last, isNeeded: false });
    }
  }

  #positionFrom(revision: number): number {
    return firstIndex(this.#open, (other) => other >= revision);
  }
}

/** Returns how many of the jobs, sorted by their ends, can have a position of their own. */
function matched(jobs: readonly Job[], lastPosition: number): number {
  // 0: the position is free. Otherwise all positions from it up to this one are taken.
  const skipTo = new Int32Array(lastPosition + 2);
  let count = 0;
  for (const { first, last } of jobs) {
    let free = first;
    while (skipTo[free] !== 0) free = skipTo[free] as number;
    if (free > last) continue;
    skipTo[free] = free + 1;
    skipTo[first] = free + 1;
    count++;
  }
  return count;
}

/** Returns for each key whether all its writes change only this key, once, and without a lease. */
function countedKeys({ keys }: CompactHistory, ops: readonly Op[]): boolean[] {
  const isCounted = keys.map(() => true);
  for (const { step } of ops) {
    const writes = writesOf(step);
    const key = writes[0]?.low ?? 0;
    const branches = step.txn === undefined ? [] : [step.txn.success, step.txn.failure];
    const isSimple =
      step.txn?.nested !== true &&
      branches.every((branch) => branch.filter(mayWrite).length <= 1) &&
      writes.every(({ low, high, lease }) => low === key && high === key + 1 && lease === "0");
    if (!isSimple) for (const { low, high } of writes) isCounted.fill(false, low, high);
  }
  return isCounted;
}

/** The puts and deletes of all branches, without those of an empty range. */
function writesOf(step: Step): Step[] {
  if (step.txn !== undefined) return [...step.txn.success, ...step.txn.failure].flatMap(writesOf);
  return (step.kind === "put" || step.kind === "delete") && step.low < step.high ? [step] : [];
}
