/*
 * Reads the log from the segments on the disk. After a crash, the end of the log that was never synced may be missing,
 * torn or zero. It is cut off on the disk too, so that later writes do not follow invalid bytes. Any other difference
 * from what was written is damage. The log is then refused, with the segment, the offset and the remedy.
 *
 * Four facts distinguish the two cases:
 * - Each record states up to where the log was durable when it was written. An invalid place before that was valid
 *   once.
 * - An interrupted write leaves zeros or nothing at its end (record.ts). A record with both end marks was complete
 *   once.
 * - Each record links to the previous one, also across segments, so a missing record is detected.
 * - A segment that has a successor says so in its last record, so a missing newest segment is detected.
 */

import { assert } from "../assert.ts";
import { reached } from "../coverage/reached.ts";
import { hexOf } from "../ids.ts";
import type { LogOperation } from "../output.ts";
import type { EntryList, HardState } from "../raft/message.ts";
import {
  decodeBaseMoved,
  decodeSegmentStart,
  formatVersion,
  type LogBase,
  type LogIdentity,
  type LogSegment,
  ownerOf,
  parseSegmentName,
} from "./log-record.ts";
import { endsAt, type LogPosition, looksTorn, RecordReader, recordAt, saysDurable } from "./record.ts";
import { type NamedSegment, Replay, type SegmentState } from "./replay.ts";

export interface RecoveredLog {
  readonly ok: true;
  readonly identity: LogIdentity;
  readonly hardState: HardState;
  readonly base: LogBase;
  /** Consecutive, from base.index + 1. */
  readonly entries: EntryList;
  readonly segments: readonly SegmentState[];
  readonly end: LogPosition;
  /**
   * Everything before this position was durable once. What follows may be only in the cache of the operating system.
   */
  readonly solid: LogPosition;
  /** Link of the next record. */
  readonly link: number;
  /** Sequence of the oldest segment that is needed. */
  readonly neededFrom: number;
  /** Segments that are no longer needed, in ascending order. */
  readonly superseded: readonly string[];
  /** Repairs. They must be carried out and durable before anything else is written. */
  readonly operations: readonly LogOperation[];
  readonly notes: readonly string[];
}
export interface RefusedLog {
  readonly ok: false;
  readonly reason: string;
  /** Present if records were damaged that were complete once: what is still certain. */
  readonly damage?: Damage;
}

/** Where a log is damaged, and what precedes that place. */
export interface Damage {
  /** The place and the finding, without a remedy. */
  readonly text: string;
  /** All segments that were found, in order. */
  readonly found: readonly NamedSegment[];
  /** Position in `found` and the offset in that segment from which on the log is not used. */
  readonly position: number;
  readonly offset: number;
  /** Sequence of the segment after the last one, if it is missing. */
  readonly lostSequence?: number;
  /** Undefined if no segment that was read has a readable beginning. */
  readonly identity: LogIdentity | undefined;
  /** Undefined if nothing precedes the place. */
  readonly before: { readonly hardState: HardState; readonly base: LogBase; readonly entries: EntryList } | undefined;
}

/** A place where no valid record follows. */
interface BadPlace {
  readonly position: number;
  readonly offset: number;
  readonly torn: boolean;
  readonly text: string;
}

const restoreAdvice =
  "Do not start this member on this log. Put the damaged file back from an exact copy, or move the data directory aside, remove the member from the cluster and add it again.";

/**
 * Whether these segments can be left by a crash before the first sync. Then nothing was ever durable or acknowledged,
 * and the log may be created again (see `createLog`). True for an empty list. Later segments may contain records while
 * the first is empty, because unsynced writes may reach the disk in any order.
 */
export function neverBegun(segments: readonly LogSegment[]): boolean {
  if (segments.length === 0) return true;
  let isFirstTorn = false;
  for (const segment of segments) {
    const name = parseSegmentName(segment.name);
    if (name === undefined) return false;
    const place = { sequence: name.sequence, offset: 0 };
    const start = startOf({ bytes: segment.bytes, sequence: name.sequence });
    if (start === undefined) {
      if (!looksTorn(segment.bytes, place, 0)) return false;
      isFirstTorn ||= name.sequence === 0;
      continue;
    }
    if (start.identity === undefined) return false;
    const beginning = { sequence: 0, offset: 0 };
    if (saysDurable(segment.bytes, place, { owner: ownerOf(start.identity), place: beginning })) return false;
  }
  return isFirstTorn;
}

/** Reads a log from its segments, given in any order; at least one. */
export function readLog(found: readonly LogSegment[]): RecoveredLog | RefusedLog {
  const segments = nameSegments(found);
  if ("ok" in segments) return segments;
  const replay = new Replay();
  const foreign = findOwner(segments, replay);
  if (foreign !== undefined) return refuse(foreign);
  return readFrom(segments, neededFrom(segments, replay.owner), replay);
}

/**
 * Replays the segments from that sequence on, or all of them if it is undefined. `replay` knows the owner of the log.
 */
function readFrom(
  segments: readonly NamedSegment[],
  needed: number | undefined,
  replay: Replay,
): RecoveredLog | RefusedLog {
  const live = segments.filter(({ sequence }) => needed === undefined || sequence >= needed);
  const missing = findMissing(live, needed);
  if (missing !== undefined) return damageBehindGap(segments, live, replay) ?? refuse(missing);
  const problem = replaySegments(live, replay);
  if (typeof problem === "string") return refuse(problem);
  if (replay.expectsSegment && replay.segments.length === live.length) return lostSuccessor(segments, replay);
  if (problem?.position === 0 && problem.offset === 0 && problem.torn) {
    // A snapshot began a new log, and a crash lost its first segment but not its second. The previous log is still valid.
    const previous = neededFrom(segments.slice(0, -live.length), replay.owner);
    const log = previous === undefined ? undefined : readFrom(segments, previous, newReplayOf(replay));
    if (log?.ok === true) return log;
  }
  const repaired = problem === undefined ? { kept: live, notes: [], operations: [] } : repair(live, problem, replay);
  if (typeof repaired === "string") {
    return {
      ok: false,
      reason: `${repaired}. ${restoreAdvice}`,
      damage: damageAt(segments, live, problem, replay, repaired),
    };
  }
  const { identity } = replay;
  if (needed !== undefined && problem !== undefined && replay.neededFrom < needed) {
    // The record that said older segments are not needed is part of the end that is cut off, so they are needed again.
    return readFrom(segments, replay.neededFrom, newReplayOf(replay));
  }
  if (identity === undefined) return refuse(`the log has no segment that can be read. ${restoreAdvice}`);
  const last = repaired.kept[repaired.kept.length - 1] as NamedSegment;
  const operations: LogOperation[] = [...repaired.operations];
  const { expectsSegment } = replay;
  replay.dropNext();
  if (last.bytes.length > replay.end.offset) {
    const cut = { type: "truncate", segment: last.name, sizeBytes: replay.end.offset } as const;
    // The record `next` goes before the segment that it announces, or a crash in between would look like a loss.
    if (expectsSegment) operations.unshift(cut);
    else operations.push(cut);
  }
  reached("disk/obsolete-segments-found", live.length < segments.length);
  const { hardState, base, entries } = replay.result();
  return {
    ok: true,
    identity,
    hardState,
    base,
    entries,
    segments: replay.segments,
    end: replay.end,
    solid: replay.solid,
    link: replay.link,
    neededFrom: needed ?? 0,
    superseded: segments.slice(0, segments.length - live.length).map((segment) => segment.name),
    operations,
    notes: repaired.notes,
  };
}

/** Refuses a log whose last segment says that another one follows. */
function lostSuccessor(found: readonly NamedSegment[], replay: Replay): RefusedLog {
  const last = found[found.length - 1] as NamedSegment;
  const lostSequence = last.sequence + 1;
  const text = `log segment with sequence ${hex(lostSequence)} is missing: ${last.name} says that it follows`;
  const { identity } = replay;
  const damage = { text, found, position: found.length, offset: 0, lostSequence, identity, before: replay.result() };
  return { ok: false, reason: `${text}. ${restoreAdvice}`, damage };
}

/** An empty replay for the same owner. */
function newReplayOf({ identity, owner }: Replay): Replay {
  const replay = new Replay();
  replay.identity = identity;
  replay.owner = owner;
  return replay;
}

/** Describes the damage of a log that was read completely but ends too early. */
export function missingEnd(
  found: readonly LogSegment[],
  before: {
    readonly identity: LogIdentity;
    readonly hardState: HardState;
    readonly base: LogBase;
    readonly entries: EntryList;
  },
  text: string,
): Damage {
  const segments = nameSegments(found);
  assert(!("ok" in segments), "a segment that was read has no name");
  return { text, found: segments, position: segments.length, offset: 0, identity: before.identity, before };
}

const refuse = (reason: string): RefusedLog => ({ ok: false, reason });
const hex = (value: number): string => value.toString(16).padStart(16, "0");
const at = (segment: LogSegment, offset: number): string => `log segment ${segment.name}, offset ${offset}`;

/** Sorts the segments by sequence. Each sequence may occur once. */
function nameSegments(found: readonly LogSegment[]): readonly NamedSegment[] | RefusedLog {
  const named: NamedSegment[] = [];
  for (const { name, bytes } of found) {
    const parsed = parseSegmentName(name);
    if (parsed === undefined) {
      return refuse(
        `${name} is not the name of a log segment (<sequence>-<first index>.wal in hex). Move it out of the log directory.`,
      );
    }
    named.push({ name, bytes, sequence: parsed.sequence, firstIndex: parsed.firstIndex });
  }
  named.sort((a, b) => a.sequence - b.sequence || a.firstIndex - b.firstIndex);
  for (let position = 1; position < named.length; position++) {
    const [a, b] = [named[position - 1], named[position]];
    if (a && b && a.sequence === b.sequence) {
      return refuse(
        `log segment with sequence ${hex(a.sequence)} is there twice: ${a.name} and ${b.name}. Move the one that does not belong there out of the log directory.`,
      );
    }
  }
  return named;
}

/**
 * Returns the owner of the log, or a reason to refuse it if the segments have several owners or another format version.
 */
function findOwner(segments: readonly NamedSegment[], replay: Replay): string | undefined {
  for (const segment of segments) {
    const start = startOf(segment);
    if (start === undefined) continue;
    if (start.identity === undefined) {
      return `log segment ${segment.name} was written in format version ${start.version}; this program reads versions up to ${formatVersion}. Start the member with a program that reads that version.`;
    }
    if (replay.identity === undefined) {
      replay.identity = start.identity;
      replay.owner = ownerOf(start.identity);
      continue;
    }
    const [mine, other] = [replay.identity, start.identity];
    if (mine.clusterId === other.clusterId && mine.memberId === other.memberId) continue;
    return `log segment ${segment.name} belongs to member ${hexOf(other.memberId)} of cluster ${hexOf(other.clusterId)}, the segments before it to member ${hexOf(mine.memberId)} of cluster ${hexOf(mine.clusterId)}. Move the files that do not belong to this member out of the log directory.`;
  }
  return undefined;
}

/** Undefined if nothing can be read there. */
function startOf(segment: Pick<NamedSegment, "bytes" | "sequence">): ReturnType<typeof decodeSegmentStart> {
  const record = recordAt(segment.bytes, { sequence: segment.sequence, offset: 0 }, 0);
  return record && decodeSegmentStart(segment.bytes, record.payload);
}

/**
 * Returns the sequence of the oldest segment that is needed, according to the newest record that states it: the
 * beginning of a segment, or a compaction. Older segments may exist in any combination, because their removal may have
 * been interrupted. Undefined if no segment has a readable beginning.
 */
function neededFrom(segments: readonly NamedSegment[], owner: number): number | undefined {
  for (let position = segments.length - 1; position >= 0; position--) {
    const segment = segments[position] as NamedSegment;
    const { bytes, sequence } = segment;
    const start = startOf(segment);
    if (start?.identity === undefined) continue;
    let needed = start.neededFrom;
    const record = new RecordReader(bytes, sequence);
    for (let offset = 0; record.readHeader(offset, offset === 0 ? 0 : owner); offset = record.next) {
      if (record.kind !== "base" || !record.read(offset, owner)) continue;
      needed = decodeBaseMoved(bytes, record.payload)?.neededFrom ?? needed;
    }
    return needed;
  }
  return undefined;
}

function findMissing(live: readonly NamedSegment[], needed: number | undefined): string | undefined {
  let expected = needed ?? live[0]?.sequence;
  for (const { name, sequence } of live) {
    if (sequence !== expected) {
      return `log segment with sequence ${hex(expected ?? 0)} is missing: the next one that is there is ${name}. ${restoreAdvice}`;
    }
    expected = sequence + 1;
  }
  return undefined;
}

/**
 * Looks for damage after the last missing segment. If the record is damaged that says these segments are not needed,
 * they only seem to be missing, and nothing before the damage is certain. Undefined if no record is damaged there.
 */
function damageBehindGap(
  found: readonly NamedSegment[],
  live: readonly NamedSegment[],
  earlier: Replay,
): RefusedLog | undefined {
  const gap = live.findLastIndex((segment, position) => segment.sequence !== (live[position - 1]?.sequence ?? -1) + 1);
  const rest = live.slice(Math.max(0, gap));
  const replay = newReplayOf(earlier);
  const problem = replaySegments(rest, replay);
  if (problem === undefined || typeof problem === "string") return undefined;
  const text = repair(rest, problem, replay);
  if (typeof text !== "string") return undefined;
  const damage = { text, found, position: 0, offset: 0, identity: earlier.identity, before: undefined };
  return { ok: false, reason: `${text}. ${restoreAdvice}`, damage };
}

/** Returns undefined if everything was replayed. A text is a complete reason to refuse the log. */
function replaySegments(segments: readonly NamedSegment[], replay: Replay): BadPlace | string | undefined {
  for (let position = 0; position < segments.length; position++) {
    const segment = segments[position] as NamedSegment;
    const sequence = segment.sequence;
    const record = new RecordReader(segment.bytes, sequence);
    if (!record.read(0, 0)) {
      const torn = looksTorn(segment.bytes, { sequence, offset: 0 }, 0);
      return { position, offset: 0, torn, text: "the segment has no readable beginning" };
    }
    const start = decodeSegmentStart(segment.bytes, record.payload);
    if (start?.identity === undefined || record.kind !== "segment") {
      return cannotRead(segment, 0, "not a segment's beginning");
    }
    if (position > 0 && record.link !== replay.link) {
      const text = `records are missing before segment ${segment.name}`;
      return { position: position - 1, offset: replay.end.offset, torn: true, text };
    }
    const wrong = replay.beginSegment(segment, start, record);
    if (wrong !== undefined) return cannotRead(segment, 0, wrong);
    replay.pass(record, sequence);
    const problem = replayRecords(segment, position, replay);
    if (problem !== undefined) return problem;
  }
  return undefined;
}

/** Replays the records of one segment after its first one. */
function replayRecords(segment: NamedSegment, position: number, replay: Replay): BadPlace | string | undefined {
  const { bytes, sequence } = segment;
  const { owner } = replay;
  const record = new RecordReader(bytes, sequence);
  for (let { offset } = replay.end; ; offset = record.next) {
    if (!record.read(offset, owner)) {
      if (endsAt(bytes, offset)) return undefined;
      const torn = looksTorn(bytes, { sequence, offset }, owner);
      return { position, offset, torn, text: "no whole record is there" };
    }
    if (record.link !== replay.link)
      return { position, offset, torn: false, text: "a record of another past is there" };
    const wrong = replay.addRecord(record);
    if (wrong !== undefined) return cannotRead(segment, offset, wrong);
    replay.pass(record, sequence);
  }
}

const cannotRead = (segment: NamedSegment, offset: number, text: string): string =>
  `${at(segment, offset)}: ${text}. ${restoreAdvice}`;

function damageAt(
  found: readonly NamedSegment[],
  live: readonly NamedSegment[],
  bad: BadPlace | undefined,
  replay: Replay,
  text: string,
): Damage {
  assert(bad !== undefined, "damage was reported without a bad place");
  const { identity } = replay;
  const before = replay.segments.length === 0 ? undefined : replay.result();
  return { text, found, position: found.length - live.length + bad.position, offset: bad.offset, identity, before };
}

interface Repaired {
  readonly kept: readonly NamedSegment[];
  readonly operations: readonly LogOperation[];
  readonly notes: readonly string[];
}

/** Cuts off the log at an invalid place if a crash can have caused it. Otherwise returns a text that says why not. */
function repair(segments: readonly NamedSegment[], bad: BadPlace, replay: Replay): Repaired | string {
  const segment = segments[bad.position] as NamedSegment;
  const place = { sequence: segment.sequence, offset: bad.offset };
  for (let position = bad.position; position < segments.length; position++) {
    const later = segments[position] as NamedSegment;
    const from = { sequence: later.sequence, offset: position === bad.position ? bad.offset + 1 : 0 };
    if (saysDurable(later.bytes, from, { owner: replay.owner, place })) {
      reached("disk/durable-record-damaged");
      return `${at(segment, bad.offset)}: ${bad.text}, but ${later.name} holds records written after this place was durable: the disk damaged it`;
    }
  }
  if (!bad.torn) {
    return `${at(segment, bad.offset)}: ${bad.text}, and it is not a write cut short by a crash: the disk damaged it`;
  }
  const keepsSegment = bad.offset > 0;
  const kept = segments.slice(0, bad.position + (keepsSegment ? 1 : 0));
  if (kept.length === 0) {
    return `log segment ${segment.name} has no readable beginning, and no segment is there before it`;
  }
  // Removes the newest segment first, so that a crash between these operations leaves no gap.
  const operations: LogOperation[] = [];
  for (let position = segments.length - 1; position >= kept.length; position--) {
    operations.push({ type: "remove", segment: (segments[position] as NamedSegment).name });
  }
  reached("disk/torn-write-cut", keepsSegment);
  reached("disk/torn-segment-removed", operations.length > 0);
  const cutBytes = segment.bytes.length - bad.offset;
  const note = `${at(segment, bad.offset)}: the last write was cut short by a crash; ${cutBytes} bytes ${keepsSegment ? "cut off" : "removed with the segment"}, ${operations.length} segments removed`;
  return { kept, operations, notes: [note] };
}
