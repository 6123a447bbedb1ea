/*
 * The frame around each record of the log. It makes any damage detectable. log-record.ts has the meaning of the
 * payload.
 *
 *      0      1        5      9             13              17             21           25     26          26+length
 *      | kind | length | link | payload sum | solid segment | solid offset | header sum | mark | payload … | mark |
 *
 * The header sum covers the header, the position of the record (segment sequence and offset) and the owner of the log,
 * so a record is not valid anywhere else. `link` is the header sum of the previous record, also across segments, so a
 * missing record is detected. Header and payload have separate sums: after a damaged payload, the next record can still
 * be found.
 *
 * Kind and marks are never zero. This distinguishes an interrupted write from later damage. An interrupted write leaves
 * zeros or nothing at the end of the record, or in whole sectors of it. If both ends of the header are present, and the
 * payload has its end mark and no empty sector, the record was written completely. If its sums are wrong, it was
 * damaged later. Only a last record whose payload has a sector of zeros can be an interrupted write.
 */
import { read32, write32 } from "../bytes/byte-io.ts";
import { crc32cOfSlice, crc32cOfView } from "../bytes/crc32c.ts";

/** A position in the log: `offset` bytes into the segment with that sequence. Ordered by sequence, then by offset. */
export interface LogPosition {
  readonly sequence: number;
  readonly offset: number;
}

export const comparePositions = (a: LogPosition, b: LogPosition): number =>
  a.sequence === b.sequence ? a.offset - b.offset : a.sequence - b.sequence;

/**
 * `segment` begins a segment, `write` contains entries and a hard state, and `base` moves the beginning of the log.
 * `next` ends a segment, and states that the file of the next one exists.
 */
export type RecordKind = "segment" | "write" | "base" | "next";

export const headerBytes = 26;
/** Bytes of a record without its payload. */
export const recordOverheadBytes = headerBytes + 1;

const lengthOffset = 1;
const linkOffset = 5;
const payloadSumOffset = 9;
const solidOffset = 13;
const sumOffset = 21;
const markOffset = 25;
const mark = 0x5a;
const sectorBytes = 512;

// Letters differ from zero, and from each other, in more than one bit.
const kindBytes: { readonly [Kind in RecordKind]: number } = { segment: 0x53, write: 0x57, base: 0x42, next: 0x4e };
const kindOfByte = (byte: number): RecordKind | undefined =>
  byte === 0x57 ? "write" : byte === 0x53 ? "segment" : byte === 0x42 ? "base" : byte === 0x4e ? "next" : undefined;

/** Values that the sums of a record include, besides its own bytes. */
export interface Seal {
  readonly kind: RecordKind;
  readonly place: LogPosition;
  /** Checksum of the owner's ids; 0 for a `segment` record, from which a reader learns the owner. */
  readonly owner: number;
  /** Header sum of the previous record; 0 for the first one of the log. */
  readonly link: number;
  /** Everything before this position was durable when the record was written. */
  readonly solid: LogPosition;
}

/**
 * Writes the header and the end mark. The record takes all of `bytes`, and its payload is already there.
 *
 * @returns the header sum, which is the link of the next record
 */
export function sealRecord(bytes: Uint8Array, seal: Seal): number {
  const payload = { from: headerBytes, to: bytes.length - 1 };
  const kind = kindBytes[seal.kind];
  bytes[0] = kind;
  write32(bytes, lengthOffset, payload.to - payload.from);
  write32(bytes, linkOffset, seal.link);
  write32(bytes, payloadSumOffset, crc32cOfSlice(bytes, payload));
  write32(bytes, solidOffset, seal.solid.sequence);
  write32(bytes, solidOffset + 4, seal.solid.offset);
  const sum = crc32cOfSlice(
    bytes,
    { from: lengthOffset, to: sumOffset },
    seedOf(seal.place.sequence, seal.place.offset, kind, seal.owner),
  );
  write32(bytes, sumOffset, sum);
  bytes[markOffset] = mark;
  bytes[payload.to] = mark;
  return sum;
}

export interface FoundRecord {
  readonly kind: RecordKind;
  readonly payload: { readonly from: number; readonly to: number };
  readonly link: number;
  readonly solid: LogPosition;
  /** Header sum: the link of the next record. */
  readonly sum: number;
  /** Offset after this record. */
  readonly next: number;
}

/** Returns the valid record at that position of the owner's log; undefined if there is none. */
export function recordAt(bytes: Uint8Array, place: LogPosition, owner: number): FoundRecord | undefined {
  const reader = new RecordReader(bytes, place.sequence);
  return reader.read(place.offset, owner) ? reader : undefined;
}

/** Reads many records of one segment without creating an object for each. It contains the last record that it read. */
export class RecordReader implements FoundRecord {
  kind: RecordKind = "write";
  /** The payload is at payloadFrom ≤ offset < payloadTo. */
  payloadFrom = 0;
  payloadTo = 0;
  link = 0;
  solidSequence = 0;
  solidOffset = 0;
  sum = 0;
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  readonly #sequence: number;

  constructor(bytes: Uint8Array, sequence: number) {
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    this.#sequence = sequence;
  }

  get payload(): { readonly from: number; readonly to: number } {
    return { from: this.payloadFrom, to: this.payloadTo };
  }
  get solid(): LogPosition {
    return { sequence: this.solidSequence, offset: this.solidOffset };
  }
  get next(): number {
    return this.payloadTo + 1;
  }

  /** Returns whether a valid record of that owner is there. If not, the fields have no meaning. */
  read(offset: number, owner: number): boolean {
    if (!this.readHeader(offset, owner)) return false;
    const view = this.#view;
    const { payloadFrom, payloadTo } = this;
    if (payloadTo >= view.byteLength || this.#bytes[payloadTo] !== mark) return false;
    if (crc32cOfView(view, payloadFrom, payloadTo) !== view.getUint32(offset + payloadSumOffset)) return false;
    this.link = view.getUint32(offset + linkOffset);
    this.solidSequence = view.getUint32(offset + solidOffset);
    this.solidOffset = view.getUint32(offset + solidOffset + 4);
    return true;
  }

  /**
   * Returns whether a valid header is there, to skip records quickly. Kind, payload and next are those of the header,
   * and may be beyond the end of the bytes.
   */
  readHeader(offset: number, owner: number): boolean {
    const bytes = this.#bytes;
    const view = this.#view;
    if (offset + headerBytes > view.byteLength) return false;
    const kindByte = bytes[offset] as number;
    const kind = kindOfByte(kindByte);
    if (kind === undefined || bytes[offset + markOffset] !== mark) return false;
    const seed = seedOf(this.#sequence, offset, kindByte, owner);
    const sum = crc32cOfView(view, offset + lengthOffset, offset + sumOffset, seed);
    if (sum !== view.getUint32(offset + sumOffset)) return false;
    this.kind = kind;
    this.payloadFrom = offset + headerBytes;
    this.payloadTo = offset + headerBytes + view.getUint32(offset + lengthOffset);
    this.sum = sum;
    return true;
  }
}

/**
 * Returns where a record that begins there would end according to its header, for any owner; undefined if none begins
 * there. It checks no sum, so it only serves to find positions.
 */
export function frameEnd(bytes: Uint8Array, offset: number): number | undefined {
  if (offset + headerBytes > bytes.length || kindOfByte(bytes[offset] as number) === undefined) return undefined;
  return offset + recordOverheadBytes + read32(bytes, offset + lengthOffset);
}

/** Returns the kind that the first byte indicates; undefined if no record begins there. */
export function recordKindAt(bytes: Uint8Array, offset: number): RecordKind | undefined {
  return kindOfByte(bytes[offset] as number);
}

/** Whether only zeros follow, or nothing: the log ends here. */
export function endsAt(bytes: Uint8Array, offset: number): boolean {
  return allZero(bytes, offset, bytes.length);
}

/**
 * For a position without a valid record: whether an interrupted write can have left this. If not, the record was
 * complete once and was damaged later.
 */
export function looksTorn(bytes: Uint8Array, place: LogPosition, owner: number): boolean {
  const at = place.offset;
  const record = new RecordReader(bytes, place.sequence);
  if (!record.readHeader(at, owner)) {
    const end = at + headerBytes;
    return end > bytes.length || bytes[end - 1] === 0 || hasEmptySector(bytes, at, end);
  }
  const { payloadFrom, payloadTo } = record;
  if (payloadTo >= bytes.length || bytes[payloadTo] === 0) return true;
  // The header is valid, so its last sector was written. Only whole sectors after it may be missing.
  const afterHeader = Math.ceil(payloadFrom / sectorBytes) * sectorBytes;
  return hasEmptySector(bytes, afterHeader, payloadTo + 1);
}

/** Whether a valid record between that position and the end of the segment says that `place` was durable, and more. */
export function saysDurable(
  bytes: Uint8Array,
  from: LogPosition,
  { owner, place }: { readonly owner: number; readonly place: LogPosition },
): boolean {
  const record = new RecordReader(bytes, from.sequence);
  for (let offset = from.offset; offset + recordOverheadBytes <= bytes.length;) {
    const kind = kindOfByte(bytes[offset] as number);
    const isWhole = kind !== undefined && record.read(offset, kind === "segment" ? 0 : owner);
    if (isWhole && comparePositions(record.solid, place) > 0) return true;
    offset = isWhole ? record.next : offset + 1;
  }
  return false;
}

/** Different for every kind, every offset in a segment and, as far as 32 bits allow, every segment and owner. */
function seedOf(sequence: number, offset: number, kind: number, owner: number): number {
  return (owner ^ Math.imul(sequence + 1, 0x9e3779b1) ^ Math.imul(kind, 0x85ebca6b) ^ offset) >>> 0;
}

/** Whether any part of from ≤ offset < to within one sector is zero. */
export function hasEmptySector(bytes: Uint8Array, from: number, to: number): boolean {
  for (let start = from; start < to;) {
    const end = Math.min(to, start - (start % sectorBytes) + sectorBytes);
    if (allZero(bytes, start, end)) return true;
    start = end;
  }
  return false;
}

function allZero(bytes: Uint8Array, from: number, to: number): boolean {
  for (let offset = from; offset < to; offset++) {
    if (bytes[offset] !== 0) return false;
  }
  return true;
}
