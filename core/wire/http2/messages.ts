/*
 * Extracts gRPC messages from an HTTP/2 stream, and encodes them. Each message is preceded by a compression flag (1
 * byte) and its length (4 bytes). Messages arrive in arbitrary pieces. Source: gRPC over HTTP/2, length-prefixed
 * messages.
 */

import { write32 } from "../../bytes/byte-io.ts";
import { emptyBytes } from "../../bytes/bytes.ts";
import { rpcCodeNumbers } from "../../errors.ts";
import { messageOf } from "../../text.ts";
import { type Allocate, copyOf, joined, newBytes, uint32At } from "./buffers.ts";

/** A gRPC status other than OK. */
export interface CallStatus {
  readonly code: number;
  readonly text: string;
}

/** Decompresses a message. Throws a RangeError if the result is longer than `bytesMax`. */
export type Unpack = (bytes: Uint8Array, bytesMax: number) => Uint8Array;

export interface ReaderOptions {
  /** Limit for a message, both compressed and decompressed. */
  readonly bytesMax: number;
  /** Absent: a compressed message is an error. */
  readonly unpack?: Unpack | undefined;
  readonly allocate: Allocate;
}

const prefixBytes = 5;
const copiedBytesMax = 4_096;

/** Compression by the client, as in the metadata `grpc-encoding`; `identity`: none. */
export type Encoding = "identity" | "gzip" | "deflate";
export const encodings: readonly Encoding[] = ["identity", "gzip", "deflate"];

/** Collects the messages of one stream. */
export class MessageReader {
  readonly #bytesMax: number;
  readonly #unpack: Unpack | undefined;
  readonly #allocate: Allocate;
  readonly #take: (message: Uint8Array) => void;
  /** The incomplete message, including its prefix; empty between two messages. */
  #rest: Uint8Array[] = [];
  #restBytes = 0;

  constructor(options: ReaderOptions, take: (message: Uint8Array) => void) {
    this.#bytesMax = options.bytesMax;
    this.#unpack = options.unpack;
    this.#allocate = options.allocate;
    this.#take = take;
  }

  /** Whether the stream may end here. */
  get isBetweenMessages(): boolean {
    return this.#restBytes === 0;
  }

  /** Size of the incomplete message. */
  get heldBytes(): number {
    return this.#restBytes;
  }

  /** @returns the status that the stream must end with, if there is an error */
  add(piece: Uint8Array): CallStatus | undefined {
    let bytes = piece;
    if (this.#restBytes > 0) {
      this.#rest.push(this.#alone(piece));
      this.#restBytes += piece.length;
      if (this.#restBytes < this.#wantedBytes()) return this.#restBytes < prefixBytes ? undefined : this.#refusal();
      bytes = joined(this.#rest, this.#allocate);
      this.#rest = [];
      this.#restBytes = 0;
    }
    let at = 0;
    while (bytes.length - at >= prefixBytes) {
      const length = uint32At(bytes, at + 1);
      if (length > this.#bytesMax) return tooLarge(length, this.#bytesMax);
      const end = at + prefixBytes + length;
      if (end > bytes.length) break;
      const refusal = this.#message(bytes[at] ?? 0, bytes.subarray(at + prefixBytes, end));
      if (refusal !== undefined) return refusal;
      at = end;
    }
    if (at < bytes.length) {
      this.#rest = [this.#alone(bytes.subarray(at))];
      this.#restBytes = bytes.length - at;
    }
    return undefined;
  }

  /** Returns the number of bytes needed for the next step. */
  #wantedBytes(): number {
    const head = this.#head();
    return head === undefined ? prefixBytes : prefixBytes + Math.min(uint32At(head, 1), this.#bytesMax);
  }

  #refusal(): CallStatus | undefined {
    const length = uint32At(this.#head() ?? emptyBytes, 1);
    return length > this.#bytesMax ? tooLarge(length, this.#bytesMax) : undefined;
  }

  /** Returns the start of the incomplete message, with at least the prefix; undefined if the prefix is incomplete. */
  #head(): Uint8Array | undefined {
    if (this.#restBytes < prefixBytes) return undefined;
    const [first] = this.#rest;
    if (first !== undefined && first.length >= prefixBytes) return first;
    const all = joined(this.#rest, this.#allocate);
    this.#rest = [all];
    return all;
  }

  #message(flag: number, bytes: Uint8Array): CallStatus | undefined {
    if (flag === 0) {
      this.#take(this.#kept(bytes));
      return undefined;
    }
    if (flag !== 1 || this.#unpack === undefined) {
      const text = `grpc: compressed flag ${flag} set with identity or empty encoding`;
      return { code: rpcCodeNumbers.INTERNAL, text };
    }
    let plain: Uint8Array;
    try {
      plain = this.#unpack(bytes, this.#bytesMax);
    } catch (error) {
      if (error instanceof RangeError) {
        const text = `grpc: received message after decompression larger than max ${this.#bytesMax}`;
        return { code: rpcCodeNumbers.RESOURCE_EXHAUSTED, text };
      }
      const cause = messageOf(error);
      return { code: rpcCodeNumbers.INTERNAL, text: `grpc: failed to decompress the received message: ${cause}` };
    }
    this.#take(this.#kept(plain));
    return undefined;
  }

  /** Copies small pieces: a single waiting byte would otherwise keep the buffer that it arrived in. */
  #alone(piece: Uint8Array): Uint8Array {
    return piece.length < copiedBytesMax ? copyOf(piece, this.#allocate) : piece;
  }

  /**
   * Copies a message: it would otherwise keep the connection's large buffer in memory. The result is a plain Uint8Array
   * even if the pool has a subclass, whose `slice` may not copy.
   */
  #kept(bytes: Uint8Array): Uint8Array {
    const copy = copyOf(bytes, this.#allocate);
    return new Uint8Array(copy.buffer, copy.byteOffset, copy.length);
  }
}

const tooLarge = (length: number, bytesMax: number): CallStatus => ({
  code: rpcCodeNumbers.RESOURCE_EXHAUSTED,
  text: `grpc: received message larger than max (${length} vs. ${bytesMax})`,
});

/** Encodes the prefix of an uncompressed message. */
export function prefixOf(message: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(prefixBytes);
  write32(bytes, 1, message.length);
  return bytes;
}

/** Encodes an uncompressed message with its prefix. */
export function framed(message: Uint8Array, allocate = newBytes): Uint8Array {
  const bytes = allocate(prefixBytes + message.length);
  bytes[0] = 0;
  write32(bytes, 1, message.length);
  bytes.set(message, prefixBytes);
  return bytes;
}
