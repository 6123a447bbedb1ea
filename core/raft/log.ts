/*
 * The log of one member in memory, and how far it is compacted, applied, durable and written:
 *
 *   baseIndex ≤ appliedIndex ≤ handedIndex ≤ min(commitIndex, stableIndex)       stableIndex ≤ writtenIndex ≤ lastIndex
 *   compacted   applied        returned to apply                                 durable        returned to write
 *
 * The member writes the entries and reports when they are durable. Source: Raft thesis §3.5, §5.
 */

import { assert } from "../assert.ts";
import { reached } from "../coverage/reached.ts";
import { indexOf, type LogIndex, type Term } from "../ids.ts";
import { EntryWindow } from "./entry-window.ts";
import { lineageEndingIn, withTerm } from "./lineage.ts";
import type { AppendAccepted, DurableAcknowledgement, Entry, EntryList, Lineage } from "./message.ts";

/** Size of an entry in batches and limits: its data, index and term. */
export const entryBytes = (entry: Entry): number => entry.data.length + 16;

const noEntries: readonly Entry[] = [];

/** Entries that were returned for one write, which is not known to be durable yet. */
interface WriteUnderWay {
  readonly index: LogIndex;
  readonly term: Term;
  /** How far the log is durable once this write is. A conflict that cuts the log lowers it. */
  stableIndex: LogIndex;
  /** Term of the hard state that was written before or together with these entries. */
  readonly hardStateTerm: Term;
}

/** End of a log, as compared in elections. */
export interface LogEnd {
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
}

export const isAtLeastAsUpToDate = (one: LogEnd, other: LogEnd): boolean =>
  one.lastTerm > other.lastTerm || (one.lastTerm === other.lastTerm && one.lastIndex >= other.lastIndex);

export class RaftLog {
  /** The entry at position 0 has index baseIndex + 1. */
  private entries: EntryWindow;
  private baseIndex: LogIndex;
  private baseTerm: Term;
  private readonly writes: WriteUnderWay[] = [];
  lastIndex: LogIndex;
  /** Highest index that is known to be committed; never decreases. */
  commitIndex: LogIndex;
  appliedIndex: LogIndex;
  /** Last entry that was returned for applying. */
  handedIndex: LogIndex;
  /** Last entry that was returned for writing. */
  writtenIndex: LogIndex;
  /** Last entry that is durable on this member. */
  stableIndex: LogIndex;
  /** Up to the last entry. Replaced at each change, so messages can share it. */
  lineage: Lineage;

  /** Takes over what was found on the disk. All of it is durable. `commitIndex` is a hint and may be too high. */
  constructor(found: {
    readonly baseIndex: LogIndex;
    readonly baseTerm: Term;
    readonly entries: EntryList;
    readonly commitIndex: LogIndex;
    readonly appliedIndex: LogIndex;
    /** Up to `appliedIndex`. */
    readonly lineage?: Lineage | undefined;
  }) {
    this.baseIndex = found.baseIndex;
    this.baseTerm = found.baseTerm;
    this.entries = new EntryWindow(found.entries);
    this.lastIndex = indexOf(found.baseIndex + found.entries.length);
    const first = found.entries.at(0);
    assert(first === undefined || first.index === found.baseIndex + 1, "the log begins with a gap", found.baseIndex);
    assert(found.appliedIndex >= found.baseIndex, "the log begins after the applied state", found.appliedIndex);
    assert(found.appliedIndex <= this.lastIndex, "the applied state is ahead of the log", found.appliedIndex);
    this.appliedIndex = found.appliedIndex;
    this.handedIndex = found.appliedIndex;
    this.writtenIndex = this.lastIndex;
    this.stableIndex = this.lastIndex;
    this.commitIndex = indexOf(Math.max(found.appliedIndex, Math.min(found.commitIndex, this.lastIndex)));
    this.lineage = this.lineageFrom(found.appliedIndex, found.lineage);
  }

  get firstIndex(): LogIndex {
    return indexOf(this.baseIndex + 1);
  }

  get lastTerm(): Term {
    const { last } = this.entries;
    return last === undefined ? this.baseTerm : last.term;
  }

  /**
   * The term of the base is known too. Positions outside of the log have no term, which equals no other one, not even
   * 0.
   */
  termAt(index: LogIndex): Term | undefined {
    if (index === this.baseIndex) return this.baseTerm;
    return this.entries.at(index - this.baseIndex - 1)?.term;
  }

  entryAt(index: LogIndex): Entry | undefined {
    return this.entries.at(index - this.baseIndex - 1);
  }

  /** Whether a log with that end contains all committed entries of this one. The last terms are compared first. */
  isUpToDate(other: LogEnd): boolean {
    return isAtLeastAsUpToDate(other, this);
  }

  /**
   * Highest index ≤ `index` whose term here is ≤ `term`. Leader and follower use it to skip all entries of a term that
   * cannot match in one exchange. Stops at the base, because terms before it are unknown.
   */
  conflictHint(index: LogIndex, term: Term): LogIndex {
    let candidate = Math.min(index, this.lastIndex);
    while (candidate > this.baseIndex && (this.termAt(indexOf(candidate)) as Term) > term) candidate--;
    return indexOf(candidate);
  }

  /** Entries from `from` up to `to`, as many as fit into `bytesMax`, but at least one if there is one. */
  slice(from: LogIndex, to: LogIndex, bytesMax: number): readonly Entry[] {
    if (from > to) return noEntries;
    assert(from > this.baseIndex && to <= this.lastIndex, "entries outside of the log were requested", from, to);
    const start = from - this.baseIndex - 1;
    const limit = to - this.baseIndex;
    let end = start + 1;
    let bytes = entryBytes(this.entries.at(start) as Entry);
    while (end < limit) {
      bytes += entryBytes(this.entries.at(end) as Entry);
      if (bytes > bytesMax) break;
      end++;
    }
    return this.entries.slice(start, end);
  }

  /** Appends one entry of this member as the leader. */
  append(entry: Entry): void {
    assert(entry.index === this.lastIndex + 1, "an entry does not follow the log", entry.index, this.lastIndex);
    assert(entry.term >= this.lastTerm, "an entry has a lower term than the one before it", entry.term);
    if (entry.term !== this.lastTerm) this.lineage = withTerm(this.lineage, entry);
    this.entries.push(entry);
    this.lastIndex = entry.index;
  }

  /**
   * Takes over entries of a leader whose log matches this one before them. Entries that are here stay. The first entry
   * with another term replaces everything from its index on, which is never committed.
   */
  merge(entries: readonly Entry[]): void {
    for (let position = 0; position < entries.length; position++) {
      const entry = entries[position] as Entry;
      if (entry.index <= this.baseIndex) continue;
      reached(
        "raft/conflicting-tail-replaced",
        entry.index <= this.lastIndex && this.termAt(entry.index) !== entry.term,
      );
      if (entry.index <= this.lastIndex) {
        if (this.termAt(entry.index) === entry.term) continue;
        assert(entry.index > this.commitIndex, "a committed entry would be overwritten", entry.index, this.commitIndex);
        this.cutFrom(entry.index);
      }
      this.append(entry);
    }
  }

  /** Never lowers the commit index. Returns whether it rose. */
  commitTo(index: LogIndex): boolean {
    if (index <= this.commitIndex) return false;
    assert(index <= this.lastIndex, "an entry that this log never held was committed", index, this.lastIndex);
    this.commitIndex = index;
    return true;
  }

  get hasUnwritten(): boolean {
    return this.writtenIndex < this.lastIndex;
  }

  /**
   * Returns the entries that are not written yet. An entry is returned again only if another one replaced it meanwhile.
   */
  takeUnwritten(hardStateTerm: Term): readonly Entry[] {
    if (this.writtenIndex >= this.lastIndex) return noEntries;
    const taken = this.entries.slice(this.writtenIndex - this.baseIndex, this.entries.length);
    this.writtenIndex = this.lastIndex;
    this.writes.push({ index: this.lastIndex, term: this.lastTerm, stableIndex: this.lastIndex, hardStateTerm });
    return taken;
  }

  /**
   * The write that ended in (index, term) is durable, and so are all earlier ones. Returns the term of the hard state
   * that is durable with it; undefined if no such write is in progress.
   *
   * A cut lowers `stableIndex` of all writes in progress. Comparing entries would not be enough:
   * 1. Entry 5 of term 2 is written. Term 3 overwrites it, and term 4 restores it. Neither write is durable.
   * 2. The first write becomes durable. Entry 5 in memory looks the same.
   * 3. A crash between the other two writes would leave the entry of term 3 on the disk.
   */
  persisted(index: LogIndex, term: Term): Term | undefined {
    let done = 0;
    while (done < this.writes.length) {
      const write = this.writes[done] as WriteUnderWay;
      done++;
      if (write.index === index && write.term === term) {
        if (write.stableIndex > this.stableIndex) this.stableIndex = write.stableIndex;
        if (done === 1) this.writes.shift();
        else this.writes.splice(0, done);
        return write.hardStateTerm;
      }
    }
    return undefined;
  }

  /** Whether an acknowledgement may leave at once, because its entries are durable already. */
  isDurable(message: AppendAccepted): message is DurableAcknowledgement {
    return this.stableIndex >= message.matchIndex;
  }

  get hasCommitted(): boolean {
    return this.handedIndex < this.commitIndex && this.handedIndex < this.stableIndex;
  }

  /**
   * Returns the next committed and durable entries to apply, each once: as many as fit into `bytesMax`, but at least
   * one.
   */
  takeCommitted(bytesMax: number): readonly Entry[] {
    if (!this.hasCommitted) return noEntries;
    const to = indexOf(Math.min(this.commitIndex, this.stableIndex));
    const taken = this.slice(indexOf(this.handedIndex + 1), to, bytesMax);
    this.handedIndex = indexOf(this.handedIndex + taken.length);
    return taken;
  }

  appliedTo(index: LogIndex): void {
    assert(index <= this.handedIndex, "an entry was applied that was not handed out", index, this.handedIndex);
    assert(index >= this.appliedIndex, "the applied index fell", index, this.appliedIndex);
    this.appliedIndex = index;
  }

  /** Removes entries ≤ index from memory. Has no effect if they are removed already. */
  compactTo(index: LogIndex): void {
    if (index <= this.baseIndex) return;
    assert(index <= this.appliedIndex, "an entry would be compacted before it was applied", index, this.appliedIndex);
    const term = this.termAt(index) as Term;
    this.entries.drop(index - this.baseIndex);
    this.baseIndex = index;
    this.baseTerm = term;
  }

  /**
   * A snapshot that ends in (index, term) is installed. If the log has that entry, the entries after it stay, because
   * they may have been acknowledged. Otherwise the log begins again after the snapshot.
   *
   * @param lineage of the snapshot
   */
  install(index: LogIndex, term: Term, lineage?: Lineage): void {
    assert(index > this.handedIndex, "a snapshot older than the applied state was installed", index, this.handedIndex);
    reached("snapshot/matched-log", this.termAt(index) === term);
    if (this.termAt(index) !== term) {
      assert(index > this.commitIndex, "a snapshot contradicts a committed entry", index, this.commitIndex);
      reached("snapshot/replaced-conflicting-tail", index <= this.lastIndex);
      reached("snapshot/installed-during-write", this.writes.length > 0);
      this.cutFrom(this.firstIndex);
      this.entries = new EntryWindow(noEntries);
      this.baseIndex = index;
      this.baseTerm = term;
      this.lastIndex = index;
    }
    if (this.commitIndex < index) this.commitIndex = index;
    this.handedIndex = index;
    this.appliedIndex = index;
    if (this.stableIndex < index) this.stableIndex = index;
    if (this.writtenIndex < index) this.writtenIndex = index;
    this.lineage = this.lineageFrom(index, lineage);
  }

  /** Whether a committed configuration entry is not applied yet. */
  hasUnappliedConfiguration(): boolean {
    return this.firstUnappliedConfiguration(this.commitIndex) !== undefined;
  }

  /** Index of the first configuration entry up to `to` that is not applied yet. */
  firstUnappliedConfiguration(to: LogIndex): LogIndex | undefined {
    for (let index = this.appliedIndex + 1; index <= to; index++) {
      if (this.entryAt(indexOf(index))?.kind === "configuration") return indexOf(index);
    }
    return undefined;
  }

  /** Extends the lineage of the applied state by the entries after it. */
  private lineageFrom(appliedIndex: LogIndex, applied: Lineage = []): Lineage {
    const term = this.termAt(appliedIndex);
    assert(term !== undefined, "the applied state ends in the log", appliedIndex);
    let lineage = lineageEndingIn(applied, { index: appliedIndex, term });
    for (let index = appliedIndex + 1; lineage.at(-1)?.term !== this.lastTerm; index++) {
      const entry = this.entryAt(indexOf(index));
      assert(entry !== undefined, "the log has an entry of its last term", index);
      if (entry.term !== lineage.at(-1)?.term) lineage = withTerm(lineage, entry);
    }
    return lineage;
  }

  private cutFrom(index: LogIndex): void {
    reached("raft/entries-cut-during-write", this.writtenIndex >= index && this.writtenIndex > this.stableIndex);
    reached("membership/change-overwritten", index > this.commitIndex && this.entryAt(index)?.kind === "configuration");
    const kept = indexOf(index - 1);
    this.entries.cutTo(kept - this.baseIndex);
    this.lastIndex = kept;
    const starts = this.lineage.filter((start) => start.index <= kept);
    this.lineage = lineageEndingIn(starts, { index: kept, term: this.lastTerm });
    if (this.writtenIndex > kept) this.writtenIndex = kept;
    if (this.stableIndex > kept) this.stableIndex = kept;
    for (const write of this.writes) if (write.stableIndex > kept) write.stableIndex = kept;
  }
}
