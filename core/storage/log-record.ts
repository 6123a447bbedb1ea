/*
 * The meaning of log records, and the encoding of their payload. record.ts has the frame around a payload, and
 * replay.ts the rules for the order of records.
 */
import { assert } from "../assert.ts";
import { ByteWriter, writeId } from "../bytes/byte-io.ts";
import type { ByteSlab } from "../bytes/byte-slab.ts";
import { crc32c } from "../bytes/crc32c.ts";
import { UntrustedReader } from "../bytes/untrusted-reader.ts";
import {
  type ClusterId,
  clusterIdOf,
  indexOf,
  type LogIndex,
  type MemberId,
  memberIdOf,
  noIndex,
  type Term,
  termOf,
} from "../ids.ts";
import { noRegistrations } from "../raft/hard-state.ts";
import type { Entry, EntryKind, HardState, Registration } from "../raft/message.ts";
import { headerBytes, recordOverheadBytes, type Seal, sealRecord } from "./record.ts";

/** The owner of a log. */
export interface LogIdentity {
  readonly clusterId: ClusterId;
  readonly memberId: MemberId;
}

/** A segment as read from the disk: its name and all its bytes, with the zeros of preallocated space. */
export interface LogSegment {
  readonly name: string;
  readonly bytes: Uint8Array;
}

/** Position of an entry, or (0, 0) before the first one. */
export interface LogBase {
  readonly index: LogIndex;
  readonly term: Term;
}

/**
 * Must be raised with every change of the records. Each segment has its own version. Version 1 differs only in that it
 * has no record `next`, so it is read as it is.
 */
export const formatVersion = 2;

/** The first record of a segment. It repeats the state of older segments, so that they can be removed. */
export interface SegmentStart {
  readonly version: number;
  readonly identity: LogIdentity;
  readonly sequence: number;
  /**
   * Segments with a lower sequence are not needed and may be missing. Equal to this segment's own sequence where a log
   * begins.
   */
  readonly neededFrom: number;
  /** The entry before the first one that this segment can contain. */
  readonly base: LogBase;
  readonly hardState: HardState;
}

/** The content of one write. Entries have consecutive indexes, and replace everything at or after the first of them. */
export interface LogWrite {
  readonly hardState: HardState | undefined;
  readonly entries: readonly Entry[];
}

/** Entries up to `base` are no longer needed. */
export interface BaseMoved {
  readonly base: LogBase;
  /** Segments with a lower sequence are no longer needed and may be missing. */
  readonly neededFrom: number;
}

/** `<sequence>-<first index>.wal`, both with 16 hexadecimal digits, so that names sort in the order of the segments. */
export const segmentName = (sequence: number, firstIndex: number): string =>
  `${sequence.toString(16).padStart(16, "0")}-${firstIndex.toString(16).padStart(16, "0")}.wal`;

/** Inverse of {@link segmentName}; undefined for any other name. */
export function parseSegmentName(name: string): { sequence: number; firstIndex: number } | undefined {
  const match = /^([0-9a-f]{16})-([0-9a-f]{16})\.wal$/.exec(name);
  if (match === null) return undefined;
  const sequence = Number.parseInt(match[1] ?? "", 16);
  const firstIndex = Number.parseInt(match[2] ?? "", 16);
  return Number.isSafeInteger(sequence) && Number.isSafeInteger(firstIndex) ? { sequence, firstIndex } : undefined;
}

/** The owner in a {@link Seal}. `segment` records do not use it. */
export function ownerOf(identity: LogIdentity): number {
  const bytes = new Uint8Array(16);
  writeId(bytes, 0, identity.clusterId);
  writeId(bytes, 8, identity.memberId);
  return crc32c(bytes);
}

/** A complete record, ready to be appended, and the link for the next one. */
export interface SealedRecord {
  readonly bytes: Uint8Array;
  readonly sum: number;
}

export function encodeSegmentStart(start: SegmentStart, seal: Seal): SealedRecord {
  const writer = beginRecord(new Uint8Array(96));
  writer.varint(start.version);
  writer.id(start.identity.clusterId);
  writer.id(start.identity.memberId);
  writer.varint(start.sequence);
  writer.varint(start.neededFrom);
  writeBase(writer, start.base);
  writeHardState(writer, start.hardState);
  return endRecord(writer, seal);
}

/**
 * Returns only the version if it is an unknown one, because the rest then has an unknown encoding. Undefined: not the
 * beginning of a segment.
 */
export function decodeSegmentStart(
  bytes: Uint8Array,
  payload: { readonly from: number; readonly to: number },
): SegmentStart | { readonly version: number; readonly identity: undefined } | undefined {
  const reader = new UntrustedReader(bytes, payload);
  const version = reader.varint();
  if (version < 1 || version > formatVersion) return reader.failed ? undefined : { version, identity: undefined };
  const identity = { clusterId: clusterIdOf(reader.id()), memberId: memberIdOf(reader.id()) };
  const sequence = reader.varint();
  const neededFrom = reader.varint();
  const base = readBase(reader);
  const hardState = readHardState(reader);
  return reader.complete ? { version, identity, sequence, neededFrom, base, hardState } : undefined;
}

/** Upper bound for the bytes of an entry in a record. */
export const entryBytesMax = (entry: Entry): number => entry.data.length + 16;
/** Upper bound for the bytes of a `write` record without its entries. */
export const writeOverheadBytesMax = (hardState: HardState | undefined): number =>
  recordOverheadBytes + 48 + (hardState === undefined ? 0 : hardState.registrations.length * 16);

/**
 * Encodes the entries at from ≤ position < to of a write, and its hard state if given. The bytes are part of the slab.
 */
export function encodeWrite(
  hardState: HardState | undefined,
  entries: readonly Entry[],
  slice: { readonly from: number; readonly to: number },
  seal: Seal,
  slab: ByteSlab,
): SealedRecord {
  let sizeBytes = writeOverheadBytesMax(hardState);
  for (let position = slice.from; position < slice.to; position++) {
    sizeBytes += entryBytesMax(entries[position] as Entry);
  }
  const writer = beginRecord(slab.take(sizeBytes));
  writer.byte(hardState === undefined ? 0 : 1);
  if (hardState !== undefined) writeHardState(writer, hardState);
  writer.varint(slice.to - slice.from);
  if (slice.to > slice.from) writer.varint((entries[slice.from] as Entry).index);
  for (let position = slice.from; position < slice.to; position++) {
    const entry = entries[position] as Entry;
    writer.byte(entry.kind === "command" ? 1 : entry.kind === "configuration" ? 2 : 0);
    writer.varint(entry.term);
    writer.byteString(entry.data);
  }
  return endRecord(writer, seal);
}

/** The part of a write before its entries. One object reads many writes, and contains the last one. */
export class WriteHead {
  /** Offset of the hard state; −1: the write has none. */
  hardStateFrom = -1;
  /** Number of entries that follow. */
  count = 0;
  /** 0 if there are no entries. */
  firstIndex: LogIndex = noIndex;

  /** Reads the head. Afterwards `reader` is at the first entry, or has failed. */
  read(reader: UntrustedReader): void {
    const hasHardState = reader.flag();
    this.hardStateFrom = hasHardState ? reader.position : -1;
    if (hasHardState) passHardState(reader);
    this.count = reader.count();
    this.firstIndex = indexOf(this.count > 0 ? reader.varint() : 0);
  }
}

/** Reads one entry of a write; undefined if none can be read there. Its data is a copy, in the slab of the reader. */
export function readEntry(reader: UntrustedReader, index: LogIndex): Entry | undefined {
  const kind = entryKinds[reader.byte()];
  const term = termOf(reader.varint());
  const data = reader.byteString();
  return kind === undefined || reader.failed ? undefined : { index, term, kind, data };
}

/**
 * Skips an entry without creating it.
 * @returns its term; undefined if no entry can be read there
 */
export function passEntry(reader: UntrustedReader): Term | undefined {
  const kind = entryKinds[reader.byte()];
  const term = termOf(reader.varint());
  reader.passByteString();
  return kind === undefined || reader.failed ? undefined : term;
}

/** Undefined: not a write. The data of the entries are copies, in the slab. */
export function decodeWrite(
  bytes: Uint8Array,
  payload: { readonly from: number; readonly to: number },
  slab: ByteSlab,
): LogWrite | undefined {
  const reader = new UntrustedReader(bytes, payload, slab);
  const head = new WriteHead();
  head.read(reader);
  const entries: Entry[] = [];
  for (let position = 0; position < head.count; position++) {
    const entry = readEntry(reader, indexOf(head.firstIndex + position));
    if (entry === undefined) return undefined;
    entries.push(entry);
  }
  if (!reader.complete) return undefined;
  return { hardState: head.hardStateFrom < 0 ? undefined : hardStateAt(bytes, head.hardStateFrom), entries };
}

export function encodeBaseMoved(moved: BaseMoved, seal: Seal, slab: ByteSlab): SealedRecord {
  const writer = beginRecord(slab.take(baseRecordBytesMax));
  writeBase(writer, moved.base);
  writer.varint(moved.neededFrom);
  return endRecord(writer, seal);
}

export const baseRecordBytesMax = recordOverheadBytes + 32;

/** Undefined: not a `base` record. */
export function decodeBaseMoved(
  bytes: Uint8Array,
  payload: { readonly from: number; readonly to: number },
): BaseMoved | undefined {
  const reader = new UntrustedReader(bytes, payload);
  const moved = { base: readBase(reader), neededFrom: reader.varint() };
  return reader.complete ? moved : undefined;
}

/** The record `next` has no payload: its position and its link say all. */
export const encodeNext = (seal: Seal): SealedRecord =>
  endRecord(beginRecord(new Uint8Array(recordOverheadBytes)), seal);

const entryKinds: readonly EntryKind[] = ["empty", "command", "configuration"];

/** `sealRecord` fills in the header. */
const beginRecord = (space: Uint8Array): ByteWriter => new ByteWriter(space, headerBytes);

function endRecord(writer: ByteWriter, seal: Seal): SealedRecord {
  writer.byte(0);
  const bytes = writer.finish();
  return { bytes, sum: sealRecord(bytes, seal) };
}

function writeBase(writer: ByteWriter, base: LogBase): void {
  writer.varint(base.index);
  writer.varint(base.term);
}

function readBase(reader: UntrustedReader): LogBase {
  return { index: indexOf(reader.varint()), term: termOf(reader.varint()) };
}

/** Flags: which parts of a hard state follow. */
const hasVote = 1;
const hasList = 2;
const recovering = 4;

function writeHardState(writer: ByteWriter, hardState: HardState): void {
  writer.varint(hardState.term);
  writer.varint(hardState.commitIndex);
  const { votedFor, registrations, isRecovering } = hardState;
  const hasRegistrations = registrations.length > 0;
  writer.byte(
    (votedFor === undefined ? 0 : hasVote) | (hasRegistrations ? hasList : 0) | (isRecovering ? recovering : 0),
  );
  if (votedFor !== undefined) writer.id(votedFor);
  if (!hasRegistrations) return;
  writer.varint(registrations.length);
  for (const { memberId, incarnation } of registrations) {
    writer.id(memberId);
    writer.varint(incarnation);
  }
}

function readHardState(reader: UntrustedReader): HardState {
  const term = termOf(reader.varint());
  const commitIndex = indexOf(reader.varint());
  const flags = reader.byte();
  if (flags > (hasVote | hasList | recovering)) reader.reject();
  const votedFor = (flags & hasVote) !== 0 ? memberIdOf(reader.id()) : undefined;
  const registrations = (flags & hasList) !== 0 ? readRegistrations(reader) : noRegistrations;
  return { term, votedFor, commitIndex, registrations, isRecovering: (flags & recovering) !== 0 };
}

/** Reads the hard state of a write that was read before. */
export function hardStateAt(bytes: Uint8Array, from: number): HardState {
  const reader = new UntrustedReader(bytes, { from, to: bytes.length });
  const hardState = readHardState(reader);
  assert(!reader.failed, "a hard state that was read before cannot be read again", from);
  return hardState;
}

/** Skips a hard state without creating it. Fails where {@link readHardState} fails. */
function passHardState(reader: UntrustedReader): void {
  reader.varint();
  reader.varint();
  const flags = reader.byte();
  if (flags > (hasVote | hasList | recovering)) reader.reject();
  if ((flags & hasVote) !== 0) reader.passId();
  if ((flags & hasList) === 0) return;
  for (let left = reader.count(); left > 0 && !reader.failed; left--) {
    reader.passId();
    reader.varint();
  }
}

function readRegistrations(reader: UntrustedReader): readonly Registration[] {
  const registrations: Registration[] = [];
  for (let left = reader.count(); left > 0 && !reader.failed; left--) {
    registrations.push({ memberId: memberIdOf(reader.id()), incarnation: reader.varint() });
  }
  return registrations;
}
