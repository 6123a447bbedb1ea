/*
 * Hand-written encoding of Put and Range, the two most frequent calls. The generated code interprets a description of
 * each message and takes microseconds per call; this code reads and writes the same bytes directly.
 *
 * It reads only the usual fields. Messages with unknown fields, numbers beyond 53 bits or missing bytes are left to the
 * generated code, so only one place decides how to treat them.
 */

import { ByteWriter, varintLength } from "../bytes/byte-io.ts";
import { emptyBytes } from "../bytes/bytes.ts";
import { leaseIdOf, noLease } from "../ids.ts";
import { byteStringLength, numberLength } from "../mvcc/key-value.ts";
import type { Header, KeyValue, PutAnswer, PutRequest, RangeAnswer, RangeRequest } from "../request.ts";
import { sortOrders, sortTargets } from "./kv.ts";

// ---- requests ------------------------------------------------------------------------------------------------

/** Returns undefined for messages that the generated code must decode. */
export function decodePut(bytes: Uint8Array): PutRequest | undefined {
  const reader = new FieldReader(bytes);
  let key = emptyBytes;
  let value = emptyBytes;
  let lease = noLease;
  let prevKv = false;
  let ignoreValue = false;
  let ignoreLease = false;
  while (reader.more()) {
    switch (reader.byte()) {
      case bytesField(1):
        key = reader.bytes();
        break;
      case bytesField(2):
        value = reader.bytes();
        break;
      case varintField(3):
        lease = leaseIdOf(BigInt(reader.varint()));
        break;
      case varintField(4):
        prevKv = reader.bool();
        break;
      case varintField(5):
        ignoreValue = reader.bool();
        break;
      case varintField(6):
        ignoreLease = reader.bool();
        break;
      default:
        return undefined;
    }
  }
  return reader.failed ? undefined : { type: "put", key, value, lease, prevKv, ignoreValue, ignoreLease };
}

/** Returns undefined for messages that the generated code must decode. */
export function decodeRange(bytes: Uint8Array): RangeRequest | undefined {
  const reader = new FieldReader(bytes);
  let key = emptyBytes;
  let rangeEnd = emptyBytes;
  let limit = 0;
  let revision = 0;
  let sortOrder = 0;
  let sortTarget = 0;
  let serializable = false;
  let keysOnly = false;
  let countOnly = false;
  let minModRevision = 0;
  let maxModRevision = 0;
  let minCreateRevision = 0;
  let maxCreateRevision = 0;
  while (reader.more()) {
    switch (reader.byte()) {
      case bytesField(1):
        key = reader.bytes();
        break;
      case bytesField(2):
        rangeEnd = reader.bytes();
        break;
      case varintField(3):
        limit = reader.varint();
        break;
      case varintField(4):
        revision = reader.varint();
        break;
      case varintField(5):
        sortOrder = reader.varint();
        break;
      case varintField(6):
        sortTarget = reader.varint();
        break;
      case varintField(7):
        serializable = reader.bool();
        break;
      case varintField(8):
        keysOnly = reader.bool();
        break;
      case varintField(9):
        countOnly = reader.bool();
        break;
      case varintField(10):
        minModRevision = reader.varint();
        break;
      case varintField(11):
        maxModRevision = reader.varint();
        break;
      case varintField(12):
        minCreateRevision = reader.varint();
        break;
      case varintField(13):
        maxCreateRevision = reader.varint();
        break;
      default:
        return undefined;
    }
  }
  const order = sortOrders[sortOrder];
  const target = sortTargets[sortTarget];
  if (reader.failed || order === undefined || target === undefined) return undefined;
  return {
    type: "range",
    key,
    rangeEnd: rangeEnd.length === 0 ? undefined : rangeEnd,
    limit,
    revision,
    sortOrder: order,
    sortTarget: target,
    serializable,
    keysOnly,
    countOnly,
    minModRevision,
    maxModRevision,
    minCreateRevision,
    maxCreateRevision,
  };
}

/** These field numbers are below 16, so a tag is one byte. */
export const bytesField = (number: number): number => (number << 3) | 2;
const varintField = (number: number): number => number << 3;

/** Reads fields until one is unexpected. After that it returns nothing more. */
class FieldReader {
  failed = false;
  readonly #bytes: Uint8Array;
  #position = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  more(): boolean {
    return !this.failed && this.#position < this.#bytes.length;
  }

  byte(): number {
    const value = this.#bytes[this.#position++];
    if (value !== undefined) return value;
    this.failed = true;
    return 0;
  }

  /** Reads up to seven bytes, whose value is below 2^53. */
  varint(): number {
    let value = 0;
    let scale = 1;
    for (let count = 0; count < 7; count++) {
      const byte = this.byte();
      value += (byte & 127) * scale;
      if (byte < 128) return value;
      scale *= 128;
    }
    this.failed = true;
    return 0;
  }

  bool(): boolean {
    return this.varint() !== 0;
  }

  /** A view, not a copy. */
  bytes(): Uint8Array {
    const length = this.varint();
    const from = this.#position;
    this.#position = from + length;
    if (this.#position > this.#bytes.length) this.failed = true;
    return this.failed ? emptyBytes : this.#bytes.subarray(from, this.#position);
  }
}

// ---- answers -------------------------------------------------------------------------------------------------

export function encodePutAnswer(header: Header, answer: PutAnswer): Uint8Array {
  const { prevKv } = answer;
  const space = headerBytesMax + (prevKv === undefined ? 0 : keyValueBytesMax(prevKv));
  const writer = new ByteWriter(new Uint8Array(space));
  writeHeader(writer, header);
  if (prevKv !== undefined) writeKeyValue(writer, prevKv);
  return writer.finish();
}

export function encodeRangeAnswer(header: Header, answer: RangeAnswer): Uint8Array {
  let space = headerBytesMax + 16;
  for (const keyValue of answer.keyValues) space += keyValueBytesMax(keyValue);
  const writer = new ByteWriter(new Uint8Array(space));
  writeHeader(writer, header);
  for (const keyValue of answer.keyValues) writeKeyValue(writer, keyValue);
  if (answer.more) writeNumber(writer, 3, 1);
  writeNumber(writer, 4, answer.count);
  return writer.finish();
}

const headerBytesMax = 48;
/** Size of the fields other than key and value: their lengths, three numbers and a lease. */
const keyValueBytesMax = ({ key, value }: KeyValue): number => key.length + value.length + 64;

const headerBodyLength = ({ clusterId, memberId, revision, raftTerm }: Header): number =>
  wideLength(clusterId) + wideLength(memberId) + numberLength(revision) + numberLength(raftTerm);

/** Length of the whole field. The content has less than 128 bytes. */
export const headerLength = (header: Header): number => 2 + headerBodyLength(header);

/** Field 1 of every answer. */
export function writeHeader(writer: ByteWriter, header: Header): void {
  const { clusterId, memberId, revision, raftTerm } = header;
  writer.byte(bytesField(1));
  writer.varint(headerBodyLength(header));
  writeWide(writer, 1, clusterId);
  writeWide(writer, 2, memberId);
  writeNumber(writer, 3, revision);
  writeNumber(writer, 4, raftTerm);
}

/** Length of the message, without its tag and length. */
export const keyValueLength = (keyValue: KeyValue): number =>
  byteStringLength(keyValue.key) +
  numberLength(keyValue.createRevision) +
  numberLength(keyValue.modRevision) +
  numberLength(keyValue.version) +
  byteStringLength(keyValue.value) +
  wideLength(keyValue.lease);

/** @param field 2 in the answers of Put and Range */
export function writeKeyValue(writer: ByteWriter, keyValue: KeyValue, field = 2): void {
  const { key, createRevision, modRevision, version, value, lease } = keyValue;
  writer.byte(bytesField(field));
  writer.varint(keyValueLength(keyValue));
  writeString(writer, 1, key);
  writeNumber(writer, 2, createRevision);
  writeNumber(writer, 3, modRevision);
  writeNumber(writer, 4, version);
  writeString(writer, 5, value);
  writeWide(writer, 6, lease);
}

// Lengths include the tag. Zero and empty fields are not written.

export function writeNumber(writer: ByteWriter, field: number, value: number): void {
  if (value === 0) return;
  writer.byte(varintField(field));
  writer.varint(value);
}

function writeString(writer: ByteWriter, field: number, value: Uint8Array): void {
  if (value.length === 0) return;
  writer.byte(bytesField(field));
  writer.byteString(value);
}

/** A 64-bit id, signed or unsigned, written in two parts of 28 and 36 bits. */
function wideLength(value: bigint): number {
  if (value === 0n) return 0;
  const high = Number(BigInt.asUintN(64, value) >> 28n);
  return high === 0 ? 1 + varintLength(Number(value)) : 5 + varintLength(high);
}

function writeWide(writer: ByteWriter, field: number, value: bigint): void {
  if (value === 0n) return;
  writer.byte(varintField(field));
  const high = Number(BigInt.asUintN(64, value) >> 28n);
  let low = Number(BigInt.asUintN(28, value));
  if (high === 0) {
    writer.varint(low);
    return;
  }
  for (let count = 0; count < 4; count++) {
    writer.byte((low & 127) | 128);
    low >>>= 7;
  }
  writer.varint(high);
}
