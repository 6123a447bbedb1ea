/*
 * Writes and reads the binary formats of core: numbers as base-128 varints (as in protobuf), 64-bit ids as eight
 * big-endian bytes, and byte strings after their length. Reading past the end is a broken invariant.
 */
import { assert } from "../assert.ts";
import { utf8Decode, utf8Encode } from "./bytes.ts";

/** Number of bytes of a varint; 0 ≤ value < 2^53. */
export function varintLength(value: number): number {
  let length = 1;
  for (let rest = value; rest >= 128; rest = Math.floor(rest / 128)) length++;
  return length;
}

/** A buffer that grows as needed; {@link finish} returns its content. */
export class ByteWriter {
  private bytes: Uint8Array;
  private position: number;

  /**
   * @param space buffer for the expected result; if it is too small, its content is copied to a larger one
   * @param position where writing begins; the bytes before it are part of the result
   */
  constructor(space: Uint8Array, position = 0) {
    this.bytes = space;
    this.position = position;
  }

  /** Length of the result so far, including the bytes before the start position. */
  get length(): number {
    return this.position;
  }

  /** Returns a view of the bytes so far. */
  written(): Uint8Array {
    return this.bytes.subarray(0, this.position);
  }

  /** Returns the written bytes. Nothing may be written afterwards. */
  finish(): Uint8Array {
    return this.position === this.bytes.length ? this.bytes : this.bytes.subarray(0, this.position);
  }

  byte(value: number): void {
    if (this.position === this.bytes.length) this.grow(1);
    this.bytes[this.position++] = value;
  }

  /** A whole number in 0 ≤ value < 2^53. */
  varint(value: number): void {
    if (this.position + 8 > this.bytes.length) this.grow(8);
    const bytes = this.bytes;
    let rest = value;
    let position = this.position;
    while (rest >= 0x10000000) {
      bytes[position++] = (rest & 127) | 128;
      rest = Math.floor(rest / 128);
    }
    while (rest >= 128) {
      bytes[position++] = (rest & 127) | 128;
      rest >>>= 7;
    }
    bytes[position++] = rest;
    this.position = position;
  }

  /** A whole number of either sign, magnitude < 2^53: sign and six bits in the first byte, the rest as a varint. */
  signed(value: number): void {
    const magnitude = Math.abs(value);
    const rest = Math.floor(magnitude / 64);
    this.byte(((magnitude % 64) << 1) | (value < 0 ? 1 : 0) | (rest > 0 ? 128 : 0));
    if (rest > 0) this.varint(rest);
  }

  /** 64 bits, signed or unsigned, as eight big-endian bytes. */
  id(value: bigint): void {
    if (this.position + 8 > this.bytes.length) this.grow(8);
    writeId(this.bytes, this.position, value);
    this.position += 8;
  }

  /** Bytes after their length. */
  byteString(value: Uint8Array): void {
    this.varint(value.length);
    if (this.position + value.length > this.bytes.length) this.grow(value.length);
    copyInto(this.bytes, this.position, value);
    this.position += value.length;
  }

  text(value: string): void {
    this.byteString(utf8Encode(value));
  }

  private grow(byBytes: number): void {
    const larger = new Uint8Array(Math.max(this.bytes.length * 2, this.position + byBytes));
    larger.set(this.bytes.subarray(0, this.position));
    this.bytes = larger;
  }
}

/** Reads what {@link ByteWriter} wrote. Byte strings are views of the input, not copies. */
export class ByteReader {
  position = 0;
  private readonly bytes: Uint8Array;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }

  get atEnd(): boolean {
    return this.position === this.bytes.length;
  }

  byte(): number {
    const value = this.bytes[this.position++];
    assert(value !== undefined, "a read runs past the end of its bytes");
    return value;
  }

  varint(): number {
    const first = this.byte();
    if (first < 128) return first;
    let value = first & 127;
    let scale = 128;
    for (let byte = 128; byte >= 128; scale *= 128) {
      assert(scale <= 0x2000000000000, "a varint is longer than 53 bits");
      byte = this.byte();
      value += (byte & 127) * scale;
    }
    return value;
  }

  signed(): number {
    const first = this.byte();
    const magnitude = ((first & 127) >> 1) + (first >= 128 ? this.varint() * 64 : 0);
    return first & 1 ? -magnitude : magnitude;
  }

  /** Eight big-endian bytes as an unsigned 64-bit number. */
  unsignedId(): bigint {
    const from = this.position;
    assert(from + 8 <= this.bytes.length, "an id runs past the end of its bytes");
    this.position = from + 8;
    return readId(this.bytes, from);
  }

  /** Eight big-endian bytes as a signed 64-bit number. */
  signedId(): bigint {
    return BigInt.asIntN(64, this.unsignedId());
  }

  byteString(): Uint8Array {
    const length = this.varint();
    const from = this.position;
    assert(from + length <= this.bytes.length, "a byte string runs past the end of its bytes");
    this.position = from + length;
    return this.bytes.subarray(from, from + length);
  }

  text(): string {
    return utf8Decode(this.byteString());
  }
}

/**
 * Copies `from` to `bytes` at `position`. Short strings are copied byte by byte, which is faster than a call to `set`.
 */
export function copyInto(bytes: Uint8Array, position: number, from: Uint8Array): void {
  const length = from.length;
  if (length > 32) {
    bytes.set(from, position);
    return;
  }
  for (let offset = 0; offset < length; offset++) bytes[position + offset] = from[offset] as number;
}

/** Writes 64 bits as eight big-endian bytes. */
export function writeId(bytes: Uint8Array, position: number, id: bigint): void {
  const isSmall = id >= 0n && id <= 0xffffffffn;
  write32(bytes, position, isSmall ? 0 : Number(BigInt.asIntN(32, id >> 32n)));
  write32(bytes, position + 4, Number(isSmall ? id : BigInt.asIntN(32, id)));
}

/** Inverse of {@link writeId}, as an unsigned number. The eight bytes must exist. */
export function readId(bytes: Uint8Array, position: number): bigint {
  const high = read32(bytes, position);
  const low = BigInt(read32(bytes, position + 4));
  return high === 0 ? low : (BigInt(high) << 32n) | low;
}

/** Key of a 64-bit id in a bucket: eight big-endian bytes. */
export function bytesOfId(id: bigint): Uint8Array {
  const bytes = new Uint8Array(8);
  writeId(bytes, 0, id);
  return bytes;
}

/** Eight big-endian bytes of a whole number in 0 ≤ value < 2^53. */
export function bytesOfCount(value: number): Uint8Array {
  const bytes = new Uint8Array(8);
  writeCount(bytes, 0, value);
  return bytes;
}

/** Writes a whole number in 0 ≤ value < 2^53 as eight big-endian bytes. */
export function writeCount(bytes: Uint8Array, position: number, value: number): void {
  write32(bytes, position, value < 0x100000000 ? 0 : Math.floor(value / 0x100000000));
  write32(bytes, position + 4, value);
}

/** Inverse of {@link writeCount}. */
export function readCount(bytes: Uint8Array, position: number): number {
  assert(position + 8 <= bytes.length, "a count runs past the end of its bytes");
  const high = read32(bytes, position);
  const low = read32(bytes, position + 4);
  // The product is a floating-point number even when it is 0. V8 would then store every index and revision that way.
  return high === 0 ? low : high * 0x100000000 + low;
}

/** Writes the lowest 32 bits. */
export function write32(bytes: Uint8Array, position: number, value: number): void {
  bytes[position] = value >>> 24;
  bytes[position + 1] = value >>> 16;
  bytes[position + 2] = value >>> 8;
  bytes[position + 3] = value;
}

export function read32(bytes: Uint8Array, position: number): number {
  return (
    (((bytes[position] as number) << 24) |
      ((bytes[position + 1] as number) << 16) |
      ((bytes[position + 2] as number) << 8) |
      (bytes[position + 3] as number)) >>>
    0
  );
}
