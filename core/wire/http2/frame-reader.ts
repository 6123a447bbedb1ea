/*
 * Extracts frames from the bytes of a connection: the preface of a client, then frame after frame. Combines the frames of a header
 * block. Rejects frames that are invalid regardless of their content. Source: RFC 9113 §3.4, §4, §6.10.
 */
import { emptyBytes, equalBytes } from "../../bytes/bytes.ts";
import { type Allocate, copyOf, joined, newBytes, uint32At } from "./buffers.ts";
import { errorCodes, flagBits, frameBytesStandard, frameHeadBytes, frameTypes, preface } from "./frames.ts";

/** A protocol error by the other side. The connection ends with this code. */
export class ConnectionError extends Error {
  override readonly name = "ConnectionError";
  readonly code: number;

  constructor(code: number, text: string) {
    super(text);
    this.code = code;
  }
}

/** Receives the frames. */
export interface FrameTarget {
  /** Any frame except those of header blocks. */
  frame(type: number, flags: number, streamId: number, payload: Uint8Array): void;
  /** A complete header block. */
  block(streamId: number, endsStream: boolean, block: Uint8Array): void;
  /** Reports the size of a header block whose end is missing; 0: it is complete. May throw a ConnectionError. */
  incompleteBlock(bytes: number): void;
  /** Maximum size of an encoded header block. */
  readonly blockBytesMax: number;
  /** Whether to continue with the frames that have arrived. */
  readonly isOpen: boolean;
}

/** A header block may have this many frames of any size. Further ones must be filled with at least 1 KiB on average. */
const smallPiecesMax = 64;

interface OpenBlock {
  readonly streamId: number;
  readonly endsStream: boolean;
  readonly pieces: Uint8Array[];
  bytes: number;
}

export class FrameReader {
  readonly #target: FrameTarget;
  readonly #allocate: Allocate;
  /** Bytes of an incomplete frame. */
  #rest: Uint8Array = emptyBytes;
  #prefaceSeen: boolean;
  #settingsSeen = false;
  /** A header block that waits for its continuation. */
  #block: OpenBlock | undefined;

  /** @param options.hasPreface false for the bytes of a server */
  constructor(target: FrameTarget, { hasPreface = true, allocate = newBytes } = {}) {
    this.#allocate = allocate;
    this.#target = target;
    this.#prefaceSeen = !hasPreface;
  }

  /**
   * @param piece must not change afterwards
   * @throws ConnectionError
   */
  read(piece: Uint8Array): void {
    const bytes = this.#rest.length === 0 ? piece : joined([this.#rest, piece], this.#allocate);
    let at = 0;
    if (!this.#prefaceSeen) {
      this.#rest = bytes;
      if (bytes.length < preface.length) return;
      if (!equalBytes(bytes.subarray(0, preface.length), preface))
        throw new ConnectionError(errorCodes.protocol, "the connection does not start with the HTTP/2 preface");
      this.#prefaceSeen = true;
      at = preface.length;
    }
    while (bytes.length - at >= frameHeadBytes && this.#target.isOpen) {
      const length = ((bytes[at] as number) << 16) | ((bytes[at + 1] as number) << 8) | (bytes[at + 2] as number);
      if (length > frameBytesStandard) throw new ConnectionError(errorCodes.frameSize, "a frame is too long");
      const start = at + frameHeadBytes;
      if (bytes.length < start + length) break;
      const streamId = uint32At(bytes, at + 5) & 0x7fff_ffff;
      const type = bytes[at + 3] as number;
      this.#frame(type, bytes[at + 4] as number, streamId, bytes.subarray(start, start + length));
      at = start + length;
    }
    this.#rest = at === bytes.length ? emptyBytes : bytes.subarray(at);
  }

  #frame(type: number, flags: number, streamId: number, payload: Uint8Array): void {
    if (!this.#settingsSeen) {
      mustBe(type === frameTypes.settings, "the first frame is not a SETTINGS frame");
      this.#settingsSeen = true;
    }
    if (this.#block !== undefined) {
      const follows = type === frameTypes.continuation && streamId === this.#block.streamId;
      mustBe(follows, "a header block is not continued");
      this.#continue(this.#block, flags, payload);
    } else if (type === frameTypes.headers) this.#begin(flags, streamId, payload);
    else {
      mustBe(type !== frameTypes.continuation, "a CONTINUATION frame without a header block");
      this.#target.frame(type, flags, streamId, payload);
    }
  }

  #begin(flags: number, streamId: number, payload: Uint8Array): void {
    mustBe(streamId % 2 === 1, "the stream id of a request must be odd");
    let block = unpadded(flags, payload);
    if ((flags & flagBits.priority) !== 0) {
      mustHaveSize(block.length >= 5, "a header block is too short for its priority");
      block = block.subarray(5);
    }
    const endsStream = (flags & flagBits.endStream) !== 0;
    if ((flags & flagBits.endHeaders) !== 0) this.#target.block(streamId, endsStream, block);
    else {
      this.#block = { streamId, endsStream, pieces: [], bytes: 0 };
      this.#addPiece(this.#block, block);
    }
  }

  #addPiece(block: OpenBlock, piece: Uint8Array): void {
    // A copy, because the piece is a part of a larger buffer that would stay in memory.
    block.pieces.push(copyOf(piece, this.#allocate));
    block.bytes += piece.length;
    if (block.bytes > this.#target.blockBytesMax || block.pieces.length > smallPiecesMax + block.bytes / 1024)
      throw new ConnectionError(errorCodes.enhanceYourCalm, "a header block is too long");
    this.#target.incompleteBlock(block.bytes);
  }

  #continue(block: OpenBlock, flags: number, payload: Uint8Array): void {
    this.#addPiece(block, payload);
    if ((flags & flagBits.endHeaders) === 0) return;
    this.#block = undefined;
    this.#target.incompleteBlock(0);
    this.#target.block(block.streamId, block.endsStream, joined(block.pieces));
  }
}

/** @throws ConnectionError */
export function mustBe(condition: boolean, text: string): void {
  if (!condition) throw new ConnectionError(errorCodes.protocol, text);
}

/** @throws ConnectionError */
export function mustHaveSize(condition: boolean, text: string): void {
  if (!condition) throw new ConnectionError(errorCodes.frameSize, text);
}

/**
 * Returns the payload without padding.
 *
 * @throws ConnectionError
 */
export function unpadded(flags: number, payload: Uint8Array): Uint8Array {
  if ((flags & flagBits.padded) === 0) return payload;
  const padding = payload[0];
  mustBe(padding !== undefined && padding < payload.length, "padding is longer than its frame");
  return payload.subarray(1, payload.length - (padding ?? 0));
}
