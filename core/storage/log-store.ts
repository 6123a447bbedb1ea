/*
 * The write-ahead log of one member. It converts entries and hard states into operations on the log disk, begins a new
 * segment when one is full, and removes segments that are no longer needed. It does no I/O and keeps no entries.
 *
 * A segment is removed only after the records that replace it are durable. `persisted` reports what is durable. Until
 * it is called for the first time, the log assumes that the operations of one call are durable before the next call,
 * and keeps each segment for one more compaction.
 */

import { assert } from "../assert.ts";
import { ByteSlab } from "../bytes/byte-slab.ts";
import type { MemberConfig } from "../config.ts";
import { reached } from "../coverage/reached.ts";
import { type LogIndex, noIndex, noTerm, type Term } from "../ids.ts";
import type { LogOperation } from "../output.ts";
import { blankHardState } from "../raft/hard-state.ts";
import type { Entry, EntryList, HardState } from "../raft/message.ts";
import { type Damage, readLog } from "./log-reader.ts";
import {
  baseRecordBytesMax,
  encodeBaseMoved,
  encodeNext,
  encodeSegmentStart,
  encodeWrite,
  entryBytesMax,
  formatVersion,
  type LogBase,
  type LogIdentity,
  type LogSegment,
  type LogWrite,
  ownerOf,
  type SealedRecord,
  segmentName,
  writeOverheadBytesMax,
} from "./log-record.ts";
import { comparePositions, type LogPosition, type RecordKind, recordOverheadBytes, type Seal } from "./record.ts";
import type { SegmentState } from "./replay.ts";

export { neverBegun } from "./log-reader.ts";
export type { LogBase, LogIdentity, LogSegment } from "./log-record.ts";
export type { LogPosition } from "./record.ts";

export type LogRecovery =
  | {
      readonly ok: true;
      readonly store: LogStore;
      readonly identity: LogIdentity;
      /** Its commit index is within base.index..last index. */
      readonly hardState: HardState;
      readonly base: { readonly index: LogIndex; readonly term: Term };
      /** Consecutive, from base.index + 1. */
      readonly entries: EntryList;
      /** Repairs. They must be carried out and durable before anything else is written. */
      readonly operations: readonly LogOperation[];
      /** Describes the repairs for the operator. */
      readonly notes: readonly string[];
      /** For each segment, where the bytes begin that no record states to be durable. */
      readonly doubtful: readonly DoubtfulBytes[];
    }
  /** Names the segment, the offset and the remedy. */
  | { readonly ok: false; readonly reason: string; readonly damage?: Damage };

/**
 * Bytes of a segment that were read but may not be on the disk. After a process was killed, they can be only in the
 * cache of the operating system. After a failed sync, the system may consider them written, so that another sync has no
 * effect.
 */
export interface DoubtfulBytes {
  readonly segment: string;
  readonly offset: number;
}

type LogConfig = Pick<MemberConfig, "segmentBytesMax">;

/**
 * Creates an empty log.
 *
 * @param leftovers segments of an interrupted first start (see `neverBegun`): they are removed first
 */
export function createLog(
  identity: LogIdentity,
  config: LogConfig,
  leftovers: readonly LogSegment[] = [],
): { store: LogStore; operations: LogOperation[] } {
  reached("disk/first-start-interrupted", leftovers.length > 0);
  // Removes the newest first, so that after a crash the rest still looks like an interrupted first start.
  const names = leftovers.map(({ name }) => name).sort((a, b) => (a < b ? 1 : -1));
  const operations: LogOperation[] = names.map((segment) => ({ type: "remove", segment }));
  const store = new LogStore({
    identity,
    config,
    hardState: blankHardState,
    base: noEntry,
    last: noEntry,
    segments: [],
    end: { sequence: 0, offset: 0 },
    link: 0,
    neededFrom: 0,
    superseded: [],
  });
  store.begin(operations);
  return { store, operations };
}

/** Reads the log from its segments, given in any order; at least one. */
export function recoverLog(segments: readonly LogSegment[], config: LogConfig): LogRecovery {
  assert(segments.length > 0, "a log was read without segments");
  const log = readLog(segments);
  if (!log.ok) return log;
  const { identity, hardState, base, entries, operations, notes, solid } = log;
  const doubtful = log.segments
    .filter(({ sequence }) => sequence >= solid.sequence)
    .map(({ name, sequence }) => ({ segment: name, offset: sequence === solid.sequence ? solid.offset : 0 }));
  const store = new LogStore({ config, last: entries.at(-1) ?? base, ...log });
  return { ok: true, store, identity, hardState, base, entries, operations, notes, doubtful };
}

/**
 * Replaces a log of which no segment can be used as it is. Its segments are set aside, and removed when the new log is
 * durable. After a crash before that, the old log is found again.
 *
 * @param old.segments names of all existing segments, in order
 * @param old.sequence the highest sequence that the old log has used
 * @param content the beginning of the new log; the backend is durable at `base`
 */
export function replaceLog(
  old: { readonly segments: readonly string[]; readonly sequence: number; readonly identity: LogIdentity },
  config: LogConfig,
  content: { readonly base: LogBase; readonly hardState: HardState; readonly entries: readonly Entry[] },
): { store: LogStore; operations: LogOperation[] } {
  const { base, hardState, entries } = content;
  const end = { sequence: old.sequence, offset: 0 };
  const segments = old.segments.map((name) => ({
    name,
    sequence: old.sequence,
    base: noEntry,
    startBytes: 0,
    lowestIndex: Number.POSITIVE_INFINITY,
  }));
  const { identity } = old;
  const state = {
    identity,
    config,
    hardState,
    base,
    last: base,
    segments,
    end,
    link: 0,
    neededFrom: 0,
    superseded: [],
  };
  const store = new LogStore(state);
  // Nothing of the new log is durable before the caller reports it.
  store.persisted(end);
  const operations: LogOperation[] = old.segments.map((segment) => ({ type: "setAside", segment }));
  operations.push(...store.reset(base, hardState));
  if (entries.length > 0) operations.push(...store.append({ hardState: undefined, entries }));
  return { store, operations };
}

const noEntry: LogBase = { index: noIndex, term: noTerm };

interface LogState {
  readonly identity: LogIdentity;
  readonly config: LogConfig;
  readonly hardState: HardState;
  readonly base: LogBase;
  readonly last: LogBase;
  readonly segments: readonly SegmentState[];
  readonly end: LogPosition;
  readonly link: number;
  readonly neededFrom: number;
  readonly superseded: readonly string[];
}

/** Segments to remove once everything before that position is durable. */
interface Removal {
  readonly segments: readonly string[];
  readonly after: LogPosition;
}

export class LogStore {
  readonly #identity: LogIdentity;
  readonly #owner: number;
  readonly #segmentBytesMax: number;
  readonly #slab = new ByteSlab();
  /** Ascending; the last one is being written. Compaction limits their number. */
  readonly #segments: SegmentState[];
  #sequence: number;
  #offset: number;
  #link: number;
  #hardState: HardState;
  #base: LogBase;
  #lastIndex: LogIndex;
  #lastTerm: Term;
  /** Segments with a lower sequence are removed, or will be. */
  #neededFrom: number;
  /** Everything before this position is durable. */
  #solid: LogPosition;
  /** `persisted` was called, so #solid is certain. */
  #solidKnown = false;
  #removals: Removal[] = [];

  constructor(state: LogState) {
    this.#identity = state.identity;
    this.#owner = ownerOf(state.identity);
    this.#segmentBytesMax = state.config.segmentBytesMax;
    this.#segments = [...state.segments];
    this.#sequence = state.end.sequence;
    this.#offset = state.end.offset;
    this.#link = state.link;
    this.#hardState = state.hardState;
    this.#base = state.base;
    this.#lastIndex = state.last.index;
    this.#lastTerm = state.last.term;
    this.#neededFrom = state.neededFrom;
    this.#solid = state.end;
    if (state.superseded.length > 0) this.#removals.push({ segments: state.superseded, after: state.end });
  }

  /** The end of the log. Pass it to `persisted` once all operations returned so far are durable. */
  get end(): LogPosition {
    return { sequence: this.#sequence, offset: this.#offset };
  }

  /** Name of the segment that is being written. */
  get lastSegment(): string {
    return (this.#segments[this.#segments.length - 1] as SegmentState).name;
  }

  /** Everything before that position is durable. Positions ascend. */
  persisted(end: LogPosition): void {
    if (this.#solidKnown && comparePositions(end, this.#solid) <= 0) return;
    this.#solidKnown = true;
    this.#solid = end;
  }

  /** Appends consecutive entries. The first may replace earlier entries above the base, and everything after them. */
  append(write: LogWrite): LogOperation[] {
    const operations = this.#beginCall();
    const { entries } = write;
    let { hardState } = write;
    const first = entries[0];
    if (first !== undefined) {
      assert(first.index > this.#base.index, "an entry at or below the base would be written", first.index);
      assert(first.index <= this.#lastIndex + 1, "the entries leave a gap in the log", first.index, this.#lastIndex);
    }
    for (let from = 0; from < entries.length || hardState !== undefined;) {
      const overheadBytes = writeOverheadBytesMax(hardState);
      const to = this.#countThatFits(entries, from, overheadBytes);
      if (to === from && !this.#makeRoom(operations, overheadBytes, from < entries.length)) continue;
      reached("disk/write-spanned-segments", from > 0);
      const seal = this.#seal("write");
      this.#push(operations, encodeWrite(hardState, entries, { from, to }, seal, this.#slab));
      // Only now: a segment that begins here repeats the old hard state. With the new one, a commit index could become
      // durable before its entries, and the entries that they replace would count as committed.
      if (hardState !== undefined) this.#hardState = hardState;
      hardState = undefined;
      if (to > from) this.#noteEntries(entries, from, to);
      from = to;
    }
    this.#removeSegments(operations);
    return operations;
  }

  /** Entries up to the base are durable in the backend, so this log no longer needs them. */
  compact(base: { readonly index: LogIndex; readonly term: Term }): LogOperation[] {
    const operations = this.#beginCall();
    assert(base.index <= this.#lastIndex, "the log would be compacted beyond its entries", base.index, this.#lastIndex);
    if (base.index <= this.#base.index) return operations;
    this.#base = { index: base.index, term: base.term };
    const dropped = this.#droppable();
    this.#neededFrom = (this.#segments[dropped] as SegmentState).sequence;
    this.#makeRoom(operations, baseRecordBytesMax, false);
    this.#push(
      operations,
      encodeBaseMoved({ base: this.#base, neededFrom: this.#neededFrom }, this.#seal("base"), this.#slab),
    );
    if (dropped > 0) {
      const segments = this.#segments.splice(0, dropped).map((segment) => segment.name);
      this.#removals.push({ segments, after: this.end });
    }
    this.#removeSegments(operations);
    return operations;
  }

  /**
   * A snapshot replaced the log. It begins again after that entry, and is empty. The backend must be durable at that
   * entry before these operations are carried out.
   */
  reset(base: { readonly index: LogIndex; readonly term: Term }, hardState: HardState): LogOperation[] {
    const operations = this.#beginCall();
    this.#base = { index: base.index, term: base.term };
    this.#lastIndex = base.index;
    this.#lastTerm = base.term;
    this.#hardState = hardState;
    this.#neededFrom = this.#sequence + 1;
    this.#startSegment(operations, this.#sequence + 1);
    const segments = this.#segments.splice(0, this.#segments.length - 1).map((segment) => segment.name);
    this.#removals.push({ segments, after: this.end });
    this.#removeSegments(operations);
    return operations;
  }

  /** Only `createLog` calls this. */
  begin(operations: LogOperation[]): void {
    this.#startSegment(operations, 0);
  }

  /**
   * Returns the removals that are due. They wait for all earlier operations; without `persisted` these count as durable
   * now.
   */
  #beginCall(): LogOperation[] {
    if (!this.#solidKnown) this.#solid = this.end;
    return [];
  }

  /** Number of entries from `from` on that fit into this segment. At least one fits into a segment without entries. */
  #countThatFits(entries: readonly Entry[], from: number, overheadBytes: number): number {
    let room = this.#roomBytes() - overheadBytes;
    let to = from;
    if (to < entries.length && this.#holdsNothing()) room -= entryBytesMax(entries[to++] as Entry);
    for (; to < entries.length; to++) {
      room -= entryBytesMax(entries[to] as Entry);
      if (room < 0) break;
    }
    return to;
  }

  /** Bytes that fit into this segment before its last record, `next`. */
  #roomBytes(): number {
    return this.#segmentBytesMax - recordOverheadBytes - this.#offset;
  }

  #holdsNothing(): boolean {
    return this.#offset === (this.#segments[this.#segments.length - 1] as SegmentState).startBytes;
  }

  /** Begins a new segment if the bytes do not fit, or if `force` is set. Returns false if it did so. */
  #makeRoom(operations: LogOperation[], bytes: number, force: boolean): boolean {
    if (this.#holdsNothing() || (!force && bytes <= this.#roomBytes())) return true;
    this.#startSegment(operations, this.#sequence + 1);
    return false;
  }

  /**
   * Begins a segment. The previous one ends with the record `next`, so that a reader notices if the new one is lost.
   * That record follows the creation, so no crash leaves it without the file. It precedes all records of the new
   * segment, so it is durable before any of them is acknowledged.
   */
  #startSegment(operations: LogOperation[], sequence: number): void {
    const neededFrom = this.#neededFrom;
    const base = { index: this.#lastIndex, term: this.#lastTerm };
    const name = segmentName(sequence, base.index + 1);
    operations.push({ type: "create", segment: name, expectedBytes: this.#segmentBytesMax });
    // A new log has no previous segment, and a damaged one is never written again.
    if (this.#offset > 0) this.#push(operations, encodeNext(this.#seal("next")));
    this.#sequence = sequence;
    this.#offset = 0;
    const record = encodeSegmentStart(
      { version: formatVersion, identity: this.#identity, sequence, neededFrom, base, hardState: this.#hardState },
      this.#seal("segment"),
    );
    const startBytes = record.bytes.length;
    this.#segments.push({ name, sequence, base, startBytes, lowestIndex: Number.POSITIVE_INFINITY });
    this.#push(operations, record);
  }

  #seal(kind: RecordKind): Seal {
    const owner = kind === "segment" ? 0 : this.#owner;
    return { kind, place: this.end, owner, link: this.#link, solid: this.#solid };
  }

  #push(operations: LogOperation[], record: SealedRecord): void {
    const segment = (this.#segments[this.#segments.length - 1] as SegmentState).name;
    operations.push({ type: "append", segment, offset: this.#offset, bytes: record.bytes });
    this.#offset += record.bytes.length;
    this.#link = record.sum;
  }

  #noteEntries(entries: readonly Entry[], from: number, to: number): void {
    const first = entries[from] as Entry;
    const last = entries[to - 1] as Entry;
    assert(
      last.index === first.index + (to - from) - 1,
      "the written entries are not consecutive",
      first.index,
      last.index,
    );
    const segment = this.#segments[this.#segments.length - 1] as SegmentState;
    reached("disk/entries-of-earlier-segment-replaced", first.index <= segment.base.index);
    if (first.index < segment.lowestIndex) segment.lowestIndex = first.index;
    this.#lastIndex = last.index;
    this.#lastTerm = last.term;
  }

  /**
   * Number of the oldest segments that are not needed. The log may begin with a segment under three conditions:
   * - The entry before the segment is durable in the backend.
   * - No later record replaces entries at or below that entry. Otherwise earlier segments still matter: segment 1 has
   *   entries 1 to 10, and segment 2 replaces them from 5 on. If the log began with segment 2, it would seem to
   *   continue after the old entry 10.
   * - The beginning of the segment is durable. Otherwise a power failure can lose it: segment 2 is begun, a compaction
   *   in it says that segment 1 is not needed, and segment 3 is begun. If only segment 3 reaches the disk, the log has
   *   no beginning.
   */
  #droppable(): number {
    let lowest = Number.POSITIVE_INFINITY;
    for (let position = this.#segments.length - 1; position > 0; position--) {
      const segment = this.#segments[position] as SegmentState;
      lowest = Math.min(lowest, segment.lowestIndex);
      const start = { sequence: segment.sequence, offset: segment.startBytes };
      const isDurable = comparePositions(start, this.#solid) <= 0;
      if (isDurable && segment.base.index <= this.#base.index && lowest > segment.base.index) return position;
    }
    return 0;
  }

  #removeSegments(operations: LogOperation[]): void {
    while (this.#removals.length > 0) {
      const removal = this.#removals[0] as Removal;
      if (comparePositions(removal.after, this.#solid) > 0) return;
      reached("disk/segments-removed");
      for (const segment of removal.segments) operations.push({ type: "remove", segment });
      this.#removals.shift();
    }
  }
}
