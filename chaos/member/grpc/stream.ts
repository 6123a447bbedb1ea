/*
 * One stream of an HTTP/2 connection. Data from the client arrives through callbacks. A response consists of headers,
 * data and trailers; its data waits here for the flow control windows of stream and connection.
 * Source: RFC 9113 §5.1, §5.2.
 */
import {
  errorCodes,
  flagBits,
  frameBytesStandard,
  frameHeadBytes,
  frameOf,
  frameTypes,
  headerFrames,
  writeFrameHead,
} from "../../../core/wire/http2/frames.ts";
import type { HeldAnswer } from "../calls/unsent-answers.ts";
import { pooled } from "./node-bytes.ts";

/** Handles what the client sends. */
export interface StreamHandler {
  data(piece: Uint8Array): void;
  /** The client has closed its side. */
  end(): void;
  /** The client reset the stream, or the connection was lost. */
  gone(): void;
  /** All written data was sent. */
  drained(): void;
}

/** What a stream needs of its connection. */
export interface StreamConnection {
  /** Maximum size of the next data frame by the client's settings and the connection window; 0: wait. */
  readonly dataBytesMax: number;
  /** Reduces the connection window by the size of a data frame. */
  spend(bytes: number): void;
  send(frames: Uint8Array): void;
  /** Whether too many bytes wait for the client to read them. */
  readonly isFull: boolean;
  /** Counts memory that is kept for the client; negative when it is released. */
  hold(bytes: number): void;
  /** Whether the client uses more than its share of memory. */
  readonly holdsTooMuch: boolean;
  /** Reports that part of a response is being sent. */
  answers(): void;
  reset(streamId: number, code: number): void;
  /** Both sides have ended the stream, or one has reset it. */
  closed(stream: Stream): void;
  /** The stream has data that waits for a window or for the connection to drain. */
  waits(stream: Stream): void;
}

export class Stream {
  readonly id: number;
  /** Time of the request. */
  readonly openedMs: number;
  readonly #connection: StreamConnection;
  handler: StreamHandler | undefined;
  /** The answer that waits in this stream. It is released when all data is sent or dropped. */
  held: HeldAnswer | undefined;
  /** A large answer, which does not count as memory of the connection. Set it before it is written. */
  uncounted: Uint8Array | undefined;
  /** Flow control window of the client for this stream. */
  sendWindow: number;
  /** Bytes that the client may still send before the window is enlarged. */
  receiveWindow: number;
  /** Received bytes by which the window was not enlarged yet. */
  unreturned = 0;
  /** The client has closed its side. */
  isReadEnded = false;
  #headersSent = false;
  /** Data to be sent, and the sent part of its first piece. */
  #queue: Uint8Array[] = [];
  #queueAt = 0;
  /** Size of the data to be sent, without the uncounted answer. */
  #queued = 0;
  /** Size of an incomplete request. */
  #unfinished = 0;
  /** Size of large headers; 0: they are small. */
  #headerBytes = 0;
  /** The frames that end the stream after all data. */
  #lastFrames: Uint8Array | undefined;
  #isOver = false;

  constructor(
    id: number,
    connection: StreamConnection,
    windows: { readonly send: number; readonly receive: number },
    openedMs: number,
  ) {
    this.id = id;
    this.openedMs = openedMs;
    this.#connection = connection;
    this.sendWindow = windows.send;
    this.receiveWindow = windows.receive;
  }

  /** Nothing more can be sent. */
  get isOver(): boolean {
    return this.#isOver;
  }
  get headersSent(): boolean {
    return this.#headersSent;
  }
  get isWaiting(): boolean {
    return this.#queue.length > 0 || this.#lastFrames !== undefined;
  }

  /** Counts the memory of large headers until the call ends. */
  holdHeaders(bytes: number): void {
    this.#connection.hold(bytes - this.#headerBytes);
    this.#headerBytes = bytes;
  }
  get hasLargeHeaders(): boolean {
    return this.#headerBytes > 0;
  }

  /** Counts the memory of an incomplete request; 0: it is complete or was dropped. */
  holdRequest(bytes: number): void {
    this.#connection.hold(bytes - this.#unfinished);
    this.#unfinished = bytes;
  }

  /** Whether the client uses more than its share of memory. */
  get holdsTooMuch(): boolean {
    return this.#connection.holdsTooMuch;
  }

  /** Sends headers. With `isLast` they are the whole response. */
  respond(block: Uint8Array, isLast: boolean): void {
    if (this.#isOver || this.#headersSent) return;
    this.#headersSent = true;
    this.#connection.send(headerFrames(this.id, block, isLast, pooled));
    this.#connection.answers();
    if (isLast) this.#finish();
  }

  /**
   * Sends data.
   *
   * @param pieces must not change afterwards. They are not copied, because many streams may wait with the same bytes.
   * @returns false if data must wait; `drained` is called later
   */
  write(...pieces: readonly Uint8Array[]): boolean {
    if (this.#isOver || this.#lastFrames !== undefined) return true;
    for (const piece of pieces) {
      this.#queue.push(piece);
      if (piece !== this.uncounted) this.#holdQueued(piece.length);
    }
    this.pump();
    if (!this.isWaiting && !this.#connection.isFull) return true;
    this.#connection.waits(this);
    return false;
  }

  /**
   * Ends the stream after all written data.
   *
   * @param trailers undefined: none
   */
  end(trailers: Uint8Array | undefined): void {
    if (this.#isOver || this.#lastFrames !== undefined) return;
    const end = { type: frameTypes.data, flags: flagBits.endStream, streamId: this.id };
    this.#lastFrames = trailers === undefined ? frameOf(end, nothing) : headerFrames(this.id, trailers, true, pooled);
    this.pump();
    if (!this.#isOver) this.#connection.waits(this);
  }

  /**
   * Sends a complete response: headers, one piece of data, trailers. It uses one buffer if the windows allow it, as
   * they nearly always do.
   */
  answer(head: Uint8Array, bytes: Uint8Array, trailers: Uint8Array): void {
    if (this.#isOver || this.#headersSent) return;
    if (bytes.length > this.#sendableBytes || head.length + trailers.length > frameBytesStandard) {
      this.respond(head, false);
      this.write(bytes);
      this.end(trailers);
      return;
    }
    const { id: streamId } = this;
    const frames = Buffer.allocUnsafe(3 * frameHeadBytes + head.length + bytes.length + trailers.length);
    writeFrameHead(frames, 0, { length: head.length, type: frameTypes.headers, flags: flagBits.endHeaders, streamId });
    frames.set(head, frameHeadBytes);
    let at = frameHeadBytes + head.length;
    writeFrameHead(frames, at, { length: bytes.length, type: frameTypes.data, flags: 0, streamId });
    frames.set(bytes, at + frameHeadBytes);
    at += frameHeadBytes + bytes.length;
    const flags = flagBits.endHeaders | flagBits.endStream;
    writeFrameHead(frames, at, { length: trailers.length, type: frameTypes.headers, flags, streamId });
    frames.set(trailers, at + frameHeadBytes);
    this.#headersSent = true;
    this.#spend(bytes.length);
    this.#connection.send(frames);
    this.#finish();
  }

  /** Resets the stream. */
  reset(code: number): void {
    if (this.#isOver) return;
    this.#drop();
    this.#connection.reset(this.id, code);
    this.#connection.closed(this);
  }

  /** Call when the client has reset the stream or the connection is lost. */
  lost(): void {
    if (this.#isOver) return;
    this.#drop();
    this.#connection.closed(this);
    this.handler?.gone();
  }

  /** Sends as much as the windows allow. */
  pump(): void {
    while (this.#queue.length > 0) {
      const first = this.#queue[0] as Uint8Array;
      const length = Math.min(first.length - this.#queueAt, this.#sendableBytes);
      if (length <= 0 && first.length > 0) return;
      const data = first.subarray(this.#queueAt, this.#queueAt + length);
      const isCopied = length <= copiedBytesMax;
      const frame = Buffer.allocUnsafe(frameHeadBytes + (isCopied ? length : 0));
      writeFrameHead(frame, 0, { length, type: frameTypes.data, flags: 0, streamId: this.id });
      if (isCopied) frame.set(data, frameHeadBytes);
      this.#spend(length);
      this.held?.noteProgress();
      if (first !== this.uncounted) this.#holdQueued(-length);
      this.#connection.send(frame);
      if (!isCopied) this.#connection.send(data);
      this.#queueAt += length;
      if (this.#queueAt < first.length) continue;
      this.#queue.shift();
      this.#queueAt = 0;
    }
    if (this.#lastFrames === undefined) return;
    this.#connection.send(this.#lastFrames);
    this.#connection.answers();
    this.#finish();
  }

  #holdQueued(bytes: number): void {
    this.#queued += bytes;
    this.#connection.hold(bytes);
  }

  get #sendableBytes(): number {
    return Math.min(this.sendWindow, this.#connection.dataBytesMax);
  }

  #spend(bytes: number): void {
    this.sendWindow -= bytes;
    this.#connection.spend(bytes);
    this.#connection.answers();
  }

  /** Resets the stream if the client has not closed its side, so that it stops sending. */
  #finish(): void {
    this.#drop();
    if (this.isReadEnded) {
      this.#connection.closed(this);
      return;
    }
    // Most clients close their side at this moment, which saves the reset.
    setImmediate(() => {
      if (!this.isReadEnded) this.#connection.reset(this.id, errorCodes.none);
      this.#connection.closed(this);
    });
  }

  #drop(): void {
    this.#isOver = true;
    this.held?.release();
    this.uncounted = undefined;
    this.#holdQueued(-this.#queued);
    this.holdRequest(0);
    this.holdHeaders(0);
    this.#queue = [];
    this.#lastFrames = undefined;
  }
}

/** Longer data is sent after the head of its frame, without a copy. */
const copiedBytesMax = 4_096;
const nothing = Buffer.alloc(0);
