/*
 * Derives dependencies from the steps of one key at a time, and finds the anomalies that need no cycle. A value that is
 * written only once to a key names its write. A read of a list also shows the order of all its writes.
 *
 * A transaction with an unknown outcome has no reads. An edge leaves it only if a read shows one of its writes, which
 * proves its commit. So it never closes a cycle unless it has committed.
 *
 * Source: Kingsbury and Alvaro, "Elle: Inferring Isolation Anomalies from Experimental Observations" (2020).
 */
import { firstIndex } from "../../../binary-search.ts";
import { Graph, kinds, noStep } from "./graph.ts";
import { linkHiddenWrites } from "./hidden-writes.ts";
import type { IsolationRule } from "./levels.ts";
import { type Groups, groupsOf, intAt, itemAt, type TransactionHistory, type TransactionTable } from "./table.ts";

/** An anomaly without a cycle: a read, and the step that it contradicts. `item` is the part of the read that is wrong. */
export interface WrongRead {
  readonly rule: IsolationRule;
  readonly read: number;
  readonly other: number;
  readonly item: number;
}

/** Of the writes that began after a version was written, only the first get an edge. Most others follow them in real time. */
const laterWritesMax = 4;

export class Versions {
  readonly graph: Graph;
  readonly wrongReads: WrongRead[] = [];
  /** The number of reads that show a write of another transaction. */
  judged = 0;
  /** An append of an item that its list has had before. That list is left out. */
  repeatedItem: number | undefined;
  /** By step: the previous and the next write of its transaction to its key. */
  readonly ownBefore: Int32Array;
  readonly ownAfter: Int32Array;
  readonly #table: TransactionTable;
  /** By value, for the current key. */
  #writes = new Map<number, number>();
  /** For the current key: the writes that may have committed, and those of them that repeat a value. */
  #possible: number[] = [];
  #repeats: number[] = [];
  /** By read of a register: the only write that it can have seen, or else all such writes. */
  readonly #sources: Int32Array;
  readonly #ambiguous = new Map<number, readonly number[]>();
  readonly #byKey: Groups;

  constructor({ table, data }: TransactionHistory) {
    this.#table = table;
    this.graph = new Graph(table);
    this.ownBefore = new Int32Array(table.keys.length).fill(noStep);
    this.ownAfter = new Int32Array(table.keys.length).fill(noStep);
    this.#sources = new Int32Array("initial" in data ? table.keys.length : 0);
    this.#byKey = groupsOf(table.keys, table.keyCount);
    for (let key = 0; key < table.keyCount; key++) {
      const reads = this.#readsOf(this.#stepsOf(key));
      if ("initial" in data) this.#orderRegister(reads, data.initial);
      else if (this.#repeats.length > 0) this.repeatedItem ??= this.#repeats[0];
      else this.#orderList(reads.map((step) => ({ step, items: data.itemsOf(table.valueAt(step)) })));
    }
    if ("initial" in data) linkHiddenWrites(this.graph, table);
  }

  /** The writes that may explain a read of a register. `noStep` stands for the initial value. */
  sourcesOf(read: number): readonly number[] {
    return this.#ambiguous.get(read) ?? [intAt(this.#sources, read)];
  }

  /** Whether the register has had the value of this read several times. The graph has no edge for such a read. */
  isAmbiguous(read: number): boolean {
    return this.#ambiguous.has(read);
  }

  get hasAmbiguousReads(): boolean {
    return this.#ambiguous.size > 0;
  }

  /** Of the writes to its key that had returned before the call of a read: the one with the latest call, or `noStep`. */
  lastWriteBefore(read: number): number {
    const table = this.#table;
    const call = itemAt(table.calls, table.ownerOf(read));
    const steps = this.#stepsOf(table.keyAt(read));
    const hasReturned = (step: number) => !this.#hasFailed(step) && itemAt(table.returns, table.ownerOf(step)) < call;
    const earlier = steps.subarray(
      0,
      firstIndex(steps, (step) => step >= read),
    );
    return earlier.findLast((step) => table.isWrite[step] && hasReturned(step)) ?? noStep;
  }

  #stepsOf(key: number): Int32Array {
    const { starts, positions } = this.#byKey;
    return positions.subarray(starts[key], starts[key + 1]);
  }

  /** Also notes the writes of the key. */
  #readsOf(steps: Int32Array): number[] {
    const table = this.#table;
    const reads: number[] = [];
    this.#writes = new Map();
    this.#possible = [];
    this.#repeats = [];
    /** The first step of the current transaction that has no later write yet. */
    let [waiting, lastWrite] = [0, noStep];
    for (let at = 0; at < steps.length; at++) {
      const step = steps[at] ?? 0;
      if (table.ownerOf(step) !== table.ownerOf(steps[waiting] ?? 0)) [waiting, lastWrite] = [at, noStep];
      this.ownBefore[step] = lastWrite;
      if (!table.isWrite[step]) {
        reads.push(step);
        continue;
      }
      for (; waiting < at; waiting++) this.ownAfter[steps[waiting] ?? 0] = step;
      lastWrite = step;
      const earlier = this.#writes.get(table.valueAt(step));
      // A client may try a value again after a refusal.
      if (earlier === undefined || this.#hasFailed(earlier)) this.#writes.set(table.valueAt(step), step);
      else if (!this.#hasFailed(step)) this.#repeats.push(step);
      if (!this.#hasFailed(step)) this.#possible.push(step);
    }
    return reads;
  }

  #orderList(reads: readonly ListRead[]): void {
    const [first] = reads;
    if (first === undefined) return;
    const longest = reads.reduce((best, read) => (read.items.length > best.items.length ? read : best), first);
    const writes = reads.every((read) => this.#endsWithOwnItems(read)) ? this.#writesIn(longest) : undefined;
    if (writes === undefined || !reads.every((read) => this.#isPrefix(read, longest))) return;
    for (let at = 1; at < writes.length; at++) this.graph.link(kinds.ww, writes[at - 1] ?? 0, writes[at] ?? 0);
    const ofAll: number[] = [];
    let previous: ListRead | undefined;
    for (const read of reads) {
      const { step, items } = read;
      // The ww edges already place a read that follows a write of its own transaction.
      if (this.ownBefore[step] !== noStep) continue;
      if (previous !== undefined && previous.items.length !== items.length) this.#noteChange(previous.step, step);
      previous = read;
      if (items.length > 0) this.#linkRead(writes[items.length - 1] ?? 0, step);
      if (items.length < writes.length) this.graph.link(kinds.rw, step, writes[items.length] ?? 0);
      else ofAll.push(step);
    }
    // An append that no read shows follows all that some read shows.
    const shown = new Set(writes);
    const unseen = [...this.#writes.values()].filter((write) => !shown.has(write) && !this.#hasFailed(write));
    const last = writes.at(-1);
    if (last !== undefined) for (const write of unseen) this.graph.link(kinds.ww, last, write);
    this.#precede(ofAll, unseen);
  }

  #endsWithOwnItems({ step, items }: ListRead): boolean {
    let at = items.length;
    for (let write = this.ownBefore[step] ?? noStep; write !== noStep; write = this.ownBefore[write] ?? noStep) {
      if (items[--at] !== this.#table.valueAt(write)) return this.#note("internal-read", step, write);
    }
    return true;
  }

  /** The appends that a read shows, in its order. Undefined if one of its items is wrong. */
  #writesIn({ step, items }: ListRead): number[] | undefined {
    const writes = new Set<number>();
    for (let at = 0; at < items.length; at++) {
      const write = this.#writeOf(step, items[at] ?? 0);
      if (write === undefined) return undefined;
      const before = this.ownBefore[write] ?? noStep;
      if (writes.has(write)) return void this.#note("repeated-item", step, write);
      if (before !== noStep && !writes.has(before)) return void this.#note("incompatible-order", step, write);
      writes.add(write);
    }
    return [...writes];
  }

  #isPrefix(read: ListRead, longest: ListRead): boolean {
    const { step, items } = read;
    for (let at = 0; at < items.length; at++) {
      if (items[at] === longest.items[at]) continue;
      return this.#writesIn(read) !== undefined && this.#note("incompatible-order", step, longest.step, items[at]);
    }
    return true;
  }

  /** A register shows only that its initial value is the first, and that an update follows the value that it has read. */
  #orderRegister(reads: readonly number[], initial: number): void {
    const table = this.#table;
    const writes = this.#possible;
    const repeated = this.#repeatedValues(initial);
    const byValue = new Map<number, number[]>();
    let previous = noStep;
    for (const read of reads) {
      const [value, own] = [table.valueAt(read), this.ownBefore[read] ?? noStep];
      if (own !== noStep) {
        if (value !== table.valueAt(own)) this.#note("internal-read", read, own);
        continue;
      }
      if (previous !== noStep && table.valueAt(previous) !== value) this.#noteChange(previous, read);
      previous = read;
      const sources = repeated.get(value);
      if (sources?.some((source) => !this.#isOfOne(source, read))) {
        this.#ambiguous.set(read, sources);
        if (value !== initial) this.judged++;
        continue;
      }
      const write = value === initial ? noStep : this.#writeOf(read, value);
      if (write === undefined) continue;
      this.#sources[read] = write;
      if (write !== noStep) this.#linkRead(write, read);
      if (byValue.get(value)?.push(read) === undefined) byValue.set(value, [read]);
    }
    for (const [value, ofValue] of byValue) {
      const writtenAt = table.returns[table.ownerOf(this.#writes.get(value) ?? noStep)] ?? Number.POSITIVE_INFINITY;
      const first = firstIndex(writes, (write) => (table.calls[table.ownerOf(write)] ?? 0) > writtenAt);
      for (const write of writes.slice(first, first + laterWritesMax)) {
        for (const read of ofValue) this.graph.link(kinds.rwByTime, read, write);
      }
      const later = value === initial ? writes : ofValue.map((read) => this.ownAfter[read] ?? noStep);
      this.#precede(
        ofValue,
        later.filter((write) => write !== noStep),
      );
    }
  }

  /** By each value that the current register gets more than once: the writes of it that other transactions can see. */
  #repeatedValues(initial: number): Map<number, number[]> {
    const table = this.#table;
    const sources = new Map<number, number[]>(this.#repeats.map((write) => [table.valueAt(write), []]));
    if (this.#writes.has(initial)) sources.set(initial, [noStep]);
    for (const write of this.#possible)
      if (this.ownAfter[write] === noStep) sources.get(table.valueAt(write))?.push(write);
    return sources;
  }

  /** The reads saw one version, and the writes follow it in an unknown order. Two readers that write have lost an update. */
  #precede(reads: readonly number[], writes: readonly number[]): void {
    const [update, ...others] = reads.filter((read) => this.ownAfter[read] !== noStep);
    this.graph.linkAll(
      reads.filter((read) => this.ownAfter[read] === noStep),
      writes,
    );
    if (update === undefined) return;
    for (const write of writes) this.graph.link(kinds.update, update, write);
    const rival = others.find((read) => !this.#isOfOne(read, update));
    if (rival !== undefined) this.#note("lost-update", rival, update);
  }

  #linkRead(write: number, read: number): void {
    if (this.#isOfOne(write, read)) this.#note("internal-read", read, write);
    else if (this.ownAfter[write] !== noStep) this.#note("intermediate-read", read, write);
    else {
      this.graph.link(kinds.wr, write, read);
      this.judged++;
    }
  }

  /** Returns undefined if no transaction that may have committed has written the value. */
  #writeOf(read: number, value: number): number | undefined {
    const write = this.#writes.get(value);
    if (write === undefined) return void this.#note("invented-value", read, noStep, value);
    return this.#hasFailed(write) ? void this.#note("aborted-read", read, write) : write;
  }

  #noteChange(earlier: number, read: number): void {
    if (this.#isOfOne(earlier, read)) this.#note("non-repeatable-read", read, earlier);
  }

  #note(rule: IsolationRule, read: number, other: number, item = this.#table.valueAt(other)): false {
    this.wrongReads.push({ rule, read, other, item });
    return false;
  }

  #isOfOne(step: number, other: number): boolean {
    return this.#table.ownerOf(step) === this.#table.ownerOf(other);
  }

  #hasFailed(step: number): boolean {
    return this.#table.outcomes[this.#table.ownerOf(step)] === "failed";
  }
}

interface ListRead {
  readonly step: number;
  readonly items: ArrayLike<number>;
}
