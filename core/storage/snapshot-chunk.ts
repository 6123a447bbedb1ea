/*
 * The bytes of one snapshot chunk: entries of the backend, ordered by bucket and key. The last chunk also has the count
 * and the checksum of all entries. The checksum of a chunk includes its transfer and position, so a chunk with another
 * one counts as damaged. snapshot.ts decides when chunks are sent.
 */
import { ByteWriter } from "../bytes/byte-io.ts";
import { crc32cBy, crc32cOfSlice, crc32cWithSeed } from "../bytes/crc32c.ts";
import { UntrustedReader } from "../bytes/untrusted-reader.ts";
import { type Bucket, buckets, type Checksum } from "../ports.ts";
import type { SnapshotChunk } from "../raft/message.ts";

const formatVersion = 1;
const entryTag = 1;
const totalTag = 2;
const endTag = 3;
/** What follows the entries at most: two tags, two numbers and the checksum. */
const trailerBytesMax = 22;

/** The fields of a chunk message that its checksum includes. */
export type ChunkPlace = Pick<
  SnapshotChunk,
  "from" | "term" | "transferId" | "snapshotIndex" | "snapshotTerm" | "chunk" | "last"
>;

/** Count and checksum of all entries up to some point of a snapshot. */
export interface SnapshotTotal {
  readonly entries: number;
  /** CRC-32C over the entry bytes of all chunks in order. */
  readonly sum: number;
}

export const emptyTotal: SnapshotTotal = { entries: 0, sum: 0 };

/** The checksum of the first `length` bytes after the version. Both checksums of a chunk are derived from it. */
type BodySum = Parameters<typeof crc32cWithSeed>[0];

/** A chunk whose checksum is right. */
export interface WholeChunk {
  readonly message: SnapshotChunk;
  /** Ends within the entries. */
  readonly body: BodySum;
}

/** Collects the entries of one chunk. */
export class ChunkWriter {
  readonly #writer: ByteWriter;
  readonly #checksum: Checksum | undefined;
  #entries = 0;
  #entryBytes = 0;

  constructor(sizeBytes: number, checksum?: Checksum) {
    this.#checksum = checksum;
    // Tags and lengths need space too.
    this.#writer = new ByteWriter(new Uint8Array(sizeBytes + (sizeBytes >> 3) + 64));
    this.#writer.byte(formatVersion);
  }

  /** Bytes of the keys and values so far. */
  get entryBytes(): number {
    return this.#entryBytes;
  }

  add(bucket: Bucket, key: Uint8Array, value: Uint8Array): void {
    this.#writer.byte(entryTag);
    this.#writer.byte(buckets.indexOf(bucket));
    this.#writer.byteString(key);
    this.#writer.byteString(value);
    this.#entries += 1;
    this.#entryBytes += key.length + value.length;
  }

  /** @param before total of the chunks before this one */
  finish(place: ChunkPlace, before: SnapshotTotal): { readonly bytes: Uint8Array; readonly total: SnapshotTotal } {
    const writer = this.#writer;
    const body = bodySumOf(writer.written(), writer.length, this.#checksum);
    const sum = crc32cWithSeed(body, before.sum);
    const total = { entries: before.entries + this.#entries, sum };
    if (place.last) {
      writer.byte(totalTag);
      writer.varint(total.entries);
      writer.varint(total.sum);
    }
    writer.byte(endTag);
    const end = writer.length;
    for (let position = 0; position < 4; position++) writer.byte(0);
    const bytes = writer.finish();
    const ownSum = ownSumOf(bytes, body, place);
    for (let position = 0; position < 4; position++) bytes[end + position] = ownSum >>> (24 - 8 * position);
    return { bytes, total };
  }
}

/** Returns undefined unless the bytes were sent as this chunk of this transfer. */
export function checkChunk(message: SnapshotChunk, checksum?: Checksum): WholeChunk | undefined {
  const { bytes } = message;
  const end = bytes.length - 4;
  if (end < 2) return undefined;
  const body = bodySumOf(bytes, Math.max(1, bytes.length - trailerBytesMax), checksum);
  const ownSum = new UntrustedReader(bytes, { from: end, to: bytes.length }).fixed32();
  return ownSumOf(bytes, body, message) === ownSum ? { message, body } : undefined;
}

/**
 * Reads the entries of a complete chunk. Keys and values are views of its bytes.
 *
 * @param before total of the chunks before this one
 * @returns total including this chunk; undefined if the content is invalid
 */
export function readChunk(
  { message: { bytes, last }, body }: WholeChunk,
  before: SnapshotTotal,
  put: (bucket: Bucket, key: Uint8Array, value: Uint8Array) => void,
): SnapshotTotal | undefined {
  const reader = new UntrustedReader(bytes, { from: 0, to: bytes.length - 4 });
  if (reader.byte() !== formatVersion) return undefined;
  let entries = before.entries;
  let tag = reader.byte();
  for (; tag === entryTag; tag = reader.byte()) {
    const bucket = buckets[reader.byte()];
    const key = reader.byteStringView();
    const value = reader.byteStringView();
    if (bucket === undefined || reader.failed) return undefined;
    put(bucket, key, value);
    entries += 1;
  }
  const sum = continued(bytes, body, { seed: before.sum, to: reader.position - 1 });
  if ((tag === totalTag) !== last) return undefined;
  if (tag === totalTag) {
    if (reader.varint() !== entries || reader.varint() !== sum) return undefined;
    tag = reader.byte();
  }
  return tag === endTag && reader.complete ? { entries, sum } : undefined;
}

function bodySumOf(bytes: Uint8Array, to: number, checksum: Checksum | undefined): BodySum {
  return { sum: crc32cBy(checksum, bytes, { from: 1, to }), seed: 0, length: to - 1 };
}

/** Returns the checksum of the bytes after the version up to `to`. It reads only those after the body. */
function continued(
  bytes: Uint8Array,
  body: BodySum,
  { seed, to }: { readonly seed: number; readonly to: number },
): number {
  return crc32cOfSlice(bytes, { from: 1 + body.length, to }, crc32cWithSeed(body, seed));
}

/** Returns the checksum that belongs in the last four bytes. */
function ownSumOf(bytes: Uint8Array, body: BodySum, place: ChunkPlace): number {
  const seed = crc32cOfSlice(bytes, { from: 0, to: 1 }, placeSum(place));
  return continued(bytes, body, { seed, to: bytes.length - 4 });
}

function placeSum(place: ChunkPlace): number {
  // The fields need at most 49 bytes, so the writer never replaces this buffer. `finish` would move it out of V8's heap.
  const bytes = new Uint8Array(64);
  const writer = new ByteWriter(bytes);
  writer.id(place.from);
  writer.varint(place.term);
  writer.varint(place.transferId);
  writer.varint(place.snapshotIndex);
  writer.varint(place.snapshotTerm);
  writer.varint(place.chunk);
  writer.byte(place.last ? 1 : 0);
  return crc32cOfSlice(bytes, { from: 0, to: writer.length });
}
