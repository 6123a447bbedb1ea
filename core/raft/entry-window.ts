/*
 * The entries that a member has in memory, by their position after the log's base. Entries found on the disk at the
 * start keep their stored form, and an entry object is created only on access: after a start with a million entries,
 * few are needed. log.ts has indexes and terms.
 */
import { assert } from "../assert.ts";
import type { Entry, EntryList } from "./message.ts";

const noEntries: readonly Entry[] = [];

export class EntryWindow {
  /** Entries of previous incarnations; they precede those in `own`. */
  private found: EntryList;
  private own: Entry[];

  constructor(found: EntryList) {
    const isArray = Array.isArray(found);
    this.found = isArray ? noEntries : found;
    this.own = isArray ? found.slice() : [];
    for (let position = 1; position < this.own.length; position++) {
      const { index } = this.own[position] as Entry;
      assert(index === (this.own[position - 1] as Entry).index + 1, "the log has a gap", index);
    }
  }

  get length(): number {
    return this.found.length + this.own.length;
  }

  /** Undefined outside of the window. */
  at(position: number): Entry | undefined {
    const foundLength = this.found.length;
    if (position >= foundLength) return this.own[position - foundLength];
    return position < 0 ? undefined : this.found.at(position);
  }

  get last(): Entry | undefined {
    return this.own.length > 0 ? this.own[this.own.length - 1] : this.found.at(-1);
  }

  push(entry: Entry): void {
    this.own.push(entry);
  }

  /** Entries at from ≤ position < to. */
  slice(from: number, to: number): readonly Entry[] {
    const foundLength = this.found.length;
    if (to - from === 1) return [this.at(from) as Entry];
    if (from >= foundLength) return this.own.slice(from - foundLength, to - foundLength);
    const entries: Entry[] = [];
    for (let position = from; position < to; position++) entries.push(this.at(position) as Entry);
    return entries;
  }

  /** Keeps only the first `length` entries. */
  cutTo(length: number): void {
    assert(length >= 0 && length <= this.length, "the log would be cut outside of its entries", length, this.length);
    const foundLength = this.found.length;
    if (length < foundLength) this.found = this.found.slice(0, length);
    this.own.length = Math.max(0, length - foundLength);
  }

  /** Removes the first `count` entries. */
  drop(count: number): void {
    assert(count >= 0 && count <= this.length, "more entries would be dropped than the log has", count, this.length);
    const foundLength = this.found.length;
    if (count >= foundLength) {
      this.found = noEntries;
      this.own = this.own.slice(count - foundLength);
    } else this.found = this.found.slice(count);
  }
}
