/*
 * Reads binary data from a disk or a peer, in the encoding of core/bytes/byte-io.ts. It never throws and never reads past the
 * end. An invalid read sets `failed` and returns an empty value, so a decoder needs to check only once, after its last
 * read.
 */
import { readId } from "./byte-io.ts";
import type { ByteSlab } from "./byte-slab.ts";
import { emptyBytes } from "./bytes.ts";

/** Up to this length, copying byte by byte is faster than creating a view. */
const loopedBytesMax = 64;

export class UntrustedReader {
  /** True after an invalid read. All later values are meaningless. */
  failed = false;
  position: number;
  readonly #bytes: Uint8Array;
  #end: number;
  readonly #slab: ByteSlab | undefined;

  /**
   * Reads from ≤ position < to; `slice` undefined means all of the bytes. The slab, when given, saves an allocation of
   * its own for every byte string.
   */
  constructor(bytes: Uint8Array, slice?: { readonly from: number; readonly to: number }, slab?: ByteSlab) {
    this.#bytes = bytes;
    this.#slab = slab;
    this.position = slice?.from ?? 0;
    this.#end = slice?.to ?? bytes.length;
  }

  /** Restarts on another part of the same bytes: from ≤ position < to. */
  enter(from: number, to: number): void {
    this.failed = false;
    this.position = from;
    this.#end = to;
  }

  /** Everything was read, and nothing failed. */
  get complete(): boolean {
    return !this.failed && this.position === this.#end;
  }

  /** Number of unread bytes; 0 after a failure. */
  get remaining(): number {
    return this.failed ? 0 : this.#end - this.position;
  }

  byte(): number {
    if (this.position >= this.#end) return this.#fail();
    return this.#bytes[this.position++] as number;
  }

  /** 0 or 1. */
  flag(): boolean {
    const value = this.byte();
    if (value > 1) this.#fail();
    return value === 1;
  }

  /** A whole number in 0 ≤ value < 2^53. */
  varint(): number {
    let value = 0;
    let scale = 1;
    for (let length = 0; length < 8; length++) {
      const byte = this.byte();
      value += (byte & 127) * scale;
      if (byte < 128) return Number.isSafeInteger(value) ? value : this.#fail();
      scale *= 128;
    }
    return this.#fail();
  }

  /** A whole number of either sign, in the form of `ByteWriter.signed`. */
  signed(): number {
    const first = this.byte();
    const magnitude = ((first & 127) >> 1) + (first >= 128 ? this.varint() * 64 : 0);
    if (!Number.isSafeInteger(magnitude)) return this.#fail();
    return first & 1 && magnitude > 0 ? -magnitude : magnitude;
  }

  /** Reads the length of a list. Each item takes at least a byte, so it must not exceed the unread bytes. */
  count(): number {
    const value = this.varint();
    return value <= this.remaining ? value : this.#fail();
  }

  /** Eight big-endian bytes as an unsigned 64-bit number. */
  id(): bigint {
    if (this.remaining < 8) {
      this.#fail();
      return 0n;
    }
    this.position += 8;
    return readId(this.#bytes, this.position - 8);
  }

  /** Skips a 64-bit id. */
  passId(): void {
    if (this.remaining < 8) this.#fail();
    else this.position += 8;
  }

  /** Four big-endian bytes as an unsigned number. */
  fixed32(): number {
    if (this.remaining < 4) return this.#fail();
    const bytes = this.#bytes;
    const position = this.position;
    this.position = position + 4;
    return (
      (((bytes[position] as number) << 24) |
        ((bytes[position + 1] as number) << 16) |
        ((bytes[position + 2] as number) << 8) |
        (bytes[position + 3] as number)) >>>
      0
    );
  }

  /** Reads a length and that many bytes. Returns a copy, because the input may be large or may be reused. */
  byteString(): Uint8Array {
    const length = this.count();
    if (length === 0) return emptyBytes;
    const from = this.position;
    this.position = from + length;
    if (this.#slab === undefined) return this.#bytes.slice(from, from + length);
    const copy = this.#slab.take(length);
    const bytes = this.#bytes;
    if (length > loopedBytesMax) copy.set(bytes.subarray(from, from + length));
    else for (let offset = 0; offset < length; offset++) copy[offset] = bytes[from + offset] as number;
    return copy;
  }

  /** Like {@link byteString}, but returns a view of the input. */
  byteStringView(): Uint8Array {
    const length = this.count();
    this.position += length;
    return this.#bytes.subarray(this.position - length, this.position);
  }

  /** Skips a length and that many bytes. */
  passByteString(): void {
    const length = this.count();
    this.position += length;
  }

  /** A decoder calls this when it has read a value that is well-formed but invalid. */
  reject(): void {
    this.failed = true;
  }

  #fail(): number {
    this.failed = true;
    return 0;
  }
}
