/*
 * The server side of an HTTP/2 connection, with the part of HTTP/2 that gRPC needs: no push, no priorities, no dynamic
 * table for sent headers. node:http2 is not used because it creates a stream of events and a dozen objects for each
 * call, which costs more than a member's work for a small request.
 *
 * The following is bounded: concurrent calls, size and time of a header block, flow control windows, discarded calls, and
 * unsent data. A client that sends requests but does not read responses is not read until it does. A protocol error
 * ends the connection with GOAWAY; a malformed request only ends its stream.
 *
 * Source: RFC 9113.
 */
import type { Duplex } from "node:stream";
import { InflightMap } from "../../../core/index.ts";
import { uint16At, uint32At } from "../../../core/wire/http2/buffers.ts";
import { ConnectionError, FrameReader, mustBe, mustHaveSize, unpadded } from "../../../core/wire/http2/frame-reader.ts";
import {
  errorCodes,
  flagBits,
  frameBytesStandard,
  frameOf,
  frameTypes,
  number32,
  settingIds,
  windowBytesLimit,
  windowBytesStandard,
} from "../../../core/wire/http2/frames.ts";
import { type HeaderBlock, type HeaderMap, HpackDecoder, HpackError } from "../../../core/wire/http2/hpack.ts";
import { pooled } from "./node-bytes.ts";
import { PingPolicy } from "./ping-policy.ts";
import { type Rate, RateLimit } from "./rate-limit.ts";
import { type ResourceQuota, ResourceUse } from "./resource-quota.ts";
import { Stream, type StreamConnection } from "./stream.ts";

export interface ConnectionOptions {
  readonly streamsMax: number;
  /** Flow control windows for data from the client. */
  readonly windowBytes: { readonly stream: number; readonly connection: number };
  /** Maximum total size of header names and values of a request. */
  readonly headerListBytesMax: number;
  /** Minimum interval between pings of the client while calls are open. */
  readonly pingLeastMs: number;
  readonly resourceQuota: ResourceQuota;
  /** Called for each request. Must set the stream's handler or respond before it returns. */
  readonly onStream: (stream: Stream, headers: HeaderMap) => void;
  readonly onClose: () => void;
}

/** Unsent bytes at which streams wait, and at which the client is no longer read. */
const fullBytes = 256 * 1024;
const overfullBytes = 4 * 1024 * 1024;
/** Pieces of this average size are not joined. New memory of that amount would cause full garbage collections. */
const uncopiedBytesMin = 2_048;
/**
 * Calls that a client may cancel right after it sent them. It can start work without end in this way, because cancelled
 * calls do not count as concurrent ones (CVE-2023-44487). Later cancellations are free: when a leader fails, the
 * deadlines of thousands of calls may pass together.
 */
const earlyResetsMax: Rate = { burst: 10_000, perSecond: 1_000 };
const earlyMs = 100;
/**
 * Calls that this side had to reset because of an error of the client. The effect is the same (CVE-2025-8671), but
 * correct clients cause none.
 */
const errorResetsMax: Rate = { burst: 1_000, perSecond: 33 };
/** Time for a header block that spans several frames. */
const headersMs = 60_000;
/** Smaller headers are not counted as memory that is kept for the client. */
const uncountedHeaderBytes = 16 * 1024;

export class Connection implements StreamConnection {
  readonly #socket: Duplex;
  readonly #options: ConnectionOptions;
  readonly #decoder: HpackDecoder;
  readonly #reader: FrameReader;
  readonly #streams = new InflightMap<number, Stream>();
  readonly #waiting = new Set<Stream>();
  /** Highest stream id seen, and that of the last accepted request. */
  #highestStreamId = 0;
  #lastStreamId = 0;
  #sendWindow = windowBytesStandard;
  #streamSendWindow = windowBytesStandard;
  #frameBytesMax = frameBytesStandard;
  #receiveWindow: number;
  #unreturned = 0;
  #out: Uint8Array[] = [];
  #outBytes = 0;
  #flushScheduled = false;
  #isReading = true;
  readonly #earlyResets = new RateLimit(earlyResetsMax);
  readonly #errorResets = new RateLimit(errorResetsMax);
  /** Time of the last received bytes. */
  #readMs = performance.now();
  /** Size of an incomplete header block. */
  #blockBytes = 0;
  #blockTimer: NodeJS.Timeout | undefined;
  /** No new streams are accepted. The connection closes with the last stream. */
  #isEnding = false;
  #isClosed = false;
  #pongs: (() => void)[] = [];
  readonly #held: ResourceUse;
  readonly #pings: PingPolicy;

  constructor(socket: Duplex, options: ConnectionOptions) {
    this.#socket = socket;
    this.#options = options;
    this.#held = new ResourceUse(options.resourceQuota);
    this.#pings = new PingPolicy(options.pingLeastMs);
    this.#receiveWindow = options.windowBytes.connection;
    this.#decoder = new HpackDecoder(options.headerListBytesMax);
    const isOpen = (): boolean => !this.#isClosed;
    this.#reader = new FrameReader(
      {
        frame: (type, flags, streamId, payload) => this.#frame(type, flags, streamId, payload),
        block: (streamId, endsStream, block) => this.#block(streamId, endsStream, block),
        incompleteBlock: (bytes) => this.#incompleteBlock(bytes),
        get isOpen() {
          return isOpen();
        },
        // A list that is slightly too long ends only its request.
        blockBytesMax: options.headerListBytesMax + 64 * 1024,
      },
      { allocate: pooled },
    );
    socket.on("data", (piece: Uint8Array) => this.#read(piece));
    socket.on("drain", () => this.#drained());
    socket.on("error", () => this.#close());
    socket.on("end", () => this.destroy());
    socket.on("close", () => this.#close());
    const settings = [
      [settingIds.streamsMax, Math.min(options.streamsMax, 2 ** 32 - 1)],
      [settingIds.initialWindow, options.windowBytes.stream],
      [settingIds.headerListBytesMax, options.headerListBytesMax],
    ] as const;
    const payload = Buffer.alloc(6 * settings.length);
    for (const [position, [id, value]] of settings.entries()) {
      payload.writeUInt16BE(id, 6 * position);
      payload.writeUInt32BE(value, 6 * position + 2);
    }
    this.send(frameOf({ type: frameTypes.settings, flags: 0, streamId: 0 }, payload));
    this.#widen(0, options.windowBytes.connection - windowBytesStandard);
  }

  get readMs(): number {
    return this.#readMs;
  }

  get unansweredPings(): number {
    return this.#pongs.length;
  }

  /** Number of open calls. */
  get streamCount(): number {
    return this.#streams.size;
  }

  /** Accepts no more calls and closes after the last open call. */
  close(): void {
    if (this.#isEnding || this.#isClosed) return;
    this.#isEnding = true;
    this.#goAway(errorCodes.none, "");
    this.#maybeEnd();
  }

  /**
   * Tells the client to send new requests elsewhere, but still accepts them (RFC 9113 §6.8).
   *
   * @param done called when the requests that the client had begun have arrived. That takes two round trips, because a
   *   client may answer the first ping between the headers and the data of a request
   */
  announceClose(done: () => void): void {
    if (!this.#isEnding) this.#goAway(errorCodes.none, "", 2 ** 31 - 1);
    this.#socket.once("close", done);
    this.ping(() => this.ping(done));
  }

  destroy(): void {
    this.#socket.destroy();
    this.#close();
  }

  /** @param answered called when the client has answered */
  ping(answered: () => void): void {
    this.#pongs.push(answered);
    this.send(frameOf({ type: frameTypes.ping, flags: 0, streamId: 0 }, pingBytes));
  }

  // ---- StreamConnection ------------------------------------------------------------------------------------------

  get dataBytesMax(): number {
    return this.isFull ? 0 : Math.max(0, Math.min(this.#sendWindow, this.#frameBytesMax));
  }

  get isFull(): boolean {
    return this.#outBytes + this.#socket.writableLength >= fullBytes;
  }

  spend(bytes: number): void {
    this.#sendWindow -= bytes;
  }

  /** Combines all frames of one event loop turn into one write. */
  send(frames: Uint8Array): void {
    if (this.#isClosed) return;
    this.#out.push(frames);
    this.#outBytes += frames.length;
    if (this.#flushScheduled) return;
    this.#flushScheduled = true;
    process.nextTick(() => this.#flush());
  }

  reset(streamId: number, code: number): void {
    this.send(frameOf({ type: frameTypes.reset, flags: 0, streamId }, number32(code)));
  }

  hold(bytes: number): void {
    this.#held.add(bytes);
  }

  get holdsTooMuch(): boolean {
    return this.#held.isTooMuch;
  }

  answers(): void {
    this.#pings.forgive();
  }

  closed(stream: Stream): void {
    if (this.#streams.delete(stream.id)) this.#held.endCall();
    this.#waiting.delete(stream);
    this.#maybeEnd();
  }

  waits(stream: Stream): void {
    this.#waiting.add(stream);
  }

  // ---- sending ---------------------------------------------------------------------------------------------------

  #flush(): void {
    this.#flushScheduled = false;
    const out = this.#out;
    if (out.length === 0 || this.#isClosed) return;
    this.#out = [];
    const bytes = this.#outBytes;
    this.#outBytes = 0;
    if (out.length === 1) this.#socket.write(out[0] as Uint8Array);
    else if (bytes < out.length * uncopiedBytesMin) this.#socket.write(Buffer.concat(out, bytes));
    else {
      this.#socket.cork();
      for (const piece of out) this.#socket.write(piece);
      this.#socket.uncork();
    }
    if (this.#socket.writableLength >= overfullBytes) this.#pause();
    else if (!this.#socket.writableNeedDrain) this.#pump();
  }

  #drained(): void {
    if (!this.#isReading) {
      this.#isReading = true;
      this.#socket.resume();
    }
    this.#pump();
  }

  /** Stops reading from a client that does not read its responses. */
  #pause(): void {
    if (!this.#isReading) return;
    this.#isReading = false;
    this.#socket.pause();
  }

  /** Lets waiting streams continue, in turn. */
  #pump(): void {
    if (this.#waiting.size === 0) return;
    for (const stream of [...this.#waiting]) {
      if (this.isFull) return;
      this.#pumpOne(stream);
    }
  }

  /** A stream that still waits moves to the end of the queue. */
  #pumpOne(stream: Stream): void {
    this.#waiting.delete(stream);
    stream.pump();
    if (stream.isOver) return;
    if (stream.isWaiting) {
      this.#waiting.add(stream);
      return;
    }
    this.#replenish(stream);
    stream.handler?.drained();
  }

  #widen(streamId: number, bytes: number): void {
    this.send(frameOf({ type: frameTypes.windowUpdate, flags: 0, streamId }, number32(bytes)));
  }

  #goAway(code: number, text: string, lastStreamId = this.#lastStreamId): void {
    const payload = Buffer.concat([number32(lastStreamId), number32(code), Buffer.from(text)]);
    this.send(frameOf({ type: frameTypes.goAway, flags: 0, streamId: 0 }, payload));
  }

  #maybeEnd(): void {
    if (!this.#isEnding || this.#streams.size > 0 || this.#isClosed) return;
    this.#flush();
    this.#socket.end();
    // Discard what the client sends before it closes its side.
    this.#socket.resume();
  }

  #close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#out = [];
    this.#incompleteBlock(0);
    for (const stream of [...this.#streams.values()]) stream.lost();
    this.#options.onClose();
  }

  // ---- receiving -------------------------------------------------------------------------------------------------

  #read(piece: Uint8Array): void {
    if (this.#isClosed) return;
    this.#readMs = performance.now();
    try {
      this.#reader.read(piece);
    } catch (error) {
      this.#break(error);
    }
  }

  #break(error: unknown): void {
    const known = error instanceof ConnectionError || error instanceof HpackError;
    if (!known) throw error;
    this.#isEnding = true;
    this.#goAway(error instanceof ConnectionError ? error.code : errorCodes.compression, error.message);
    this.#flush();
    this.#socket.end(() => this.#socket.destroy());
    this.#close();
  }

  #frame(type: number, flags: number, streamId: number, payload: Uint8Array): void {
    switch (type) {
      case frameTypes.data:
        this.#data(flags, streamId, payload);
        return;
      case frameTypes.priority:
        mustBe(streamId !== 0, "a PRIORITY frame has no stream");
        if (payload.length !== 5) this.reset(streamId, errorCodes.frameSize);
        return;
      case frameTypes.reset:
        this.#resetByClient(streamId, payload);
        return;
      case frameTypes.settings:
        this.#settings(flags, streamId, payload);
        return;
      case frameTypes.pushPromise:
        throw new ConnectionError(errorCodes.protocol, "a client must not push");
      case frameTypes.ping:
        mustBe(streamId === 0, "a PING frame has a stream");
        mustHaveSize(payload.length === 8, "a PING frame does not have 8 bytes");
        if ((flags & flagBits.ack) !== 0) this.#pong(payload);
        else this.#pinged(payload);
        return;
      case frameTypes.goAway:
        mustBe(streamId === 0, "a GOAWAY frame has a stream");
        return;
      case frameTypes.windowUpdate:
        this.#windowUpdate(streamId, payload);
        return;
      default:
      // Unknown frame types must be ignored.
    }
  }

  #pinged(payload: Uint8Array): void {
    this.send(frameOf({ type: frameTypes.ping, flags: flagBits.ack, streamId: 0 }, payload));
    if (this.#pings.ping(performance.now(), this.#streams.size > 0)) return;
    throw new ConnectionError(errorCodes.enhanceYourCalm, "too_many_pings");
  }

  #pong(payload: Uint8Array): void {
    if (pingBytes.equals(payload)) this.#pongs.shift()?.();
  }

  #data(flags: number, streamId: number, payload: Uint8Array): void {
    mustBe(streamId !== 0 && streamId <= this.#highestStreamId, "a DATA frame has no open stream");
    this.#receiveWindow -= payload.length;
    if (this.#receiveWindow < 0) throw new ConnectionError(errorCodes.flowControl, "more data than was allowed");
    this.#unreturned += payload.length;
    if (this.#unreturned >= this.#options.windowBytes.connection / 2) {
      this.#widen(0, this.#unreturned);
      this.#receiveWindow += this.#unreturned;
      this.#unreturned = 0;
    }
    const content = unpadded(flags, payload);
    const stream = this.#streams.get(streamId);
    // Data that was in flight when the stream ended.
    if (stream === undefined) return;
    if (stream.isReadEnded) {
      this.#resetForError(stream, errorCodes.streamClosed);
      return;
    }
    stream.receiveWindow -= payload.length;
    if (stream.receiveWindow < 0) {
      this.#resetForError(stream, errorCodes.flowControl);
      return;
    }
    stream.unreturned += payload.length;
    if (content.length > 0 && !stream.isOver) stream.handler?.data(content);
    if ((flags & flagBits.endStream) !== 0) this.#readEnded(stream);
    else this.#replenish(stream);
  }

  /**
   * Enlarges the window after data was processed, but not while responses wait: a client that reads none of them could
   * otherwise send requests without bound.
   */
  #replenish(stream: Stream): void {
    if (stream.isReadEnded || stream.isOver || stream.isWaiting) return;
    if (stream.unreturned < this.#options.windowBytes.stream / 2) return;
    this.#widen(stream.id, stream.unreturned);
    stream.receiveWindow += stream.unreturned;
    stream.unreturned = 0;
  }

  #readEnded(stream: Stream): void {
    stream.isReadEnded = true;
    if (!stream.isOver) stream.handler?.end();
  }

  /**
   * Counts the memory of a header block whose end is missing, and limits its time.
   *
   * @param bytes 0: there is none any more
   */
  #incompleteBlock(bytes: number): void {
    if (bytes === this.#blockBytes) return;
    this.#held.add(bytes - this.#blockBytes);
    this.#blockBytes = bytes;
    if (bytes === 0) {
      clearTimeout(this.#blockTimer);
      this.#blockTimer = undefined;
      return;
    }
    this.#blockTimer ??= setTimeout(() => this.destroy(), headersMs);
    if (this.#held.isTooMuch) throw new ConnectionError(errorCodes.enhanceYourCalm, "all clients send too much");
  }

  /** Every header block must be decoded, even if it is not needed: both sides must keep the same dynamic table. */
  #block(streamId: number, endsStream: boolean, bytes: Uint8Array): void {
    const block = this.#decoder.decode(bytes);
    if (streamId > this.#highestStreamId) this.#request(streamId, endsStream, block);
    else this.#trailers(streamId, endsStream);
  }

  #trailers(streamId: number, endsStream: boolean): void {
    const stream = this.#streams.get(streamId);
    if (stream === undefined || stream.isReadEnded) return;
    if (endsStream) this.#readEnded(stream);
    else this.#resetForError(stream, errorCodes.protocol);
  }

  #request(streamId: number, endsStream: boolean, { headers, malformed, listBytes, isCut }: HeaderBlock): void {
    this.#highestStreamId = streamId;
    // The client has not seen the GOAWAY yet. It will repeat the request on another connection.
    if (this.#isEnding) return;
    this.#lastStreamId = streamId;
    if (isCut) {
      this.reset(streamId, errorCodes.enhanceYourCalm);
      return;
    }
    const isRequest = headers[":method"] !== undefined && headers[":scheme"] !== undefined && headers[":path"] !== "";
    if (malformed !== undefined || !isRequest || headers[":path"] === undefined) {
      this.reset(streamId, errorCodes.protocol);
      return;
    }
    if (this.#streams.size >= this.#options.streamsMax || !this.#held.takeCall()) {
      this.reset(streamId, errorCodes.refusedStream);
      return;
    }
    const windows = { send: this.#streamSendWindow, receive: this.#options.windowBytes.stream };
    const stream = new Stream(streamId, this, windows, this.#readMs);
    if (listBytes > uncountedHeaderBytes) stream.holdHeaders(listBytes);
    this.#streams.set(streamId, stream);
    this.#options.onStream(stream, headers);
    if (endsStream) this.#readEnded(stream);
  }

  #resetByClient(streamId: number, payload: Uint8Array): void {
    mustBe(streamId !== 0 && streamId <= this.#highestStreamId, "a RST_STREAM frame has no open stream");
    mustHaveSize(payload.length === 4, "a RST_STREAM frame does not have 4 bytes");
    const stream = this.#streams.get(streamId);
    if (stream === undefined || stream.isOver) return;
    stream.lost();
    const nowMs = this.#readMs;
    if (nowMs - stream.openedMs < earlyMs && !this.#earlyResets.take(nowMs)) throw tooManyResets;
  }

  #resetForError(stream: Stream, code: number): void {
    if (!stream.isOver && !this.#errorResets.take(this.#readMs)) throw tooManyResets;
    stream.lost();
    this.reset(stream.id, code);
  }

  #settings(flags: number, streamId: number, payload: Uint8Array): void {
    mustBe(streamId === 0, "a SETTINGS frame has a stream");
    if ((flags & flagBits.ack) !== 0) {
      mustHaveSize(payload.length === 0, "a SETTINGS acknowledgement is not empty");
      return;
    }
    mustHaveSize(payload.length % 6 === 0, "the length of a SETTINGS frame is not a multiple of 6");
    for (let at = 0; at < payload.length; at += 6) this.#setting(uint16At(payload, at), uint32At(payload, at + 2));
    this.send(frameOf({ type: frameTypes.settings, flags: flagBits.ack, streamId: 0 }, nothing));
    this.#pump();
  }

  #setting(id: number, value: number): void {
    if (id === settingIds.initialWindow) {
      if (value > windowBytesLimit) throw new ConnectionError(errorCodes.flowControl, "a window is too large");
      for (const stream of this.#streams.values()) {
        stream.sendWindow += value - this.#streamSendWindow;
        if (stream.sendWindow > windowBytesLimit)
          throw new ConnectionError(errorCodes.flowControl, "a window is too large");
      }
      this.#streamSendWindow = value;
    } else if (id === settingIds.frameBytesMax) {
      mustBe(value >= frameBytesStandard && value < 2 ** 24, "frames have 2^14 to 2^24 - 1 bytes");
      this.#frameBytesMax = Math.min(value, frameBytesUsed);
    } else if (id === settingIds.push) mustBe(value <= 1, "push is 0 or 1");
  }

  #windowUpdate(streamId: number, payload: Uint8Array): void {
    mustHaveSize(payload.length === 4, "a WINDOW_UPDATE frame does not have 4 bytes");
    const bytes = uint32At(payload, 0) & 0x7fff_ffff;
    if (streamId === 0) {
      mustBe(bytes > 0, "a WINDOW_UPDATE increment is 0");
      this.#sendWindow += bytes;
      if (this.#sendWindow > windowBytesLimit)
        throw new ConnectionError(errorCodes.flowControl, "a window is too large");
      this.#pump();
      return;
    }
    mustBe(streamId <= this.#highestStreamId, "a WINDOW_UPDATE frame has no open stream");
    const stream = this.#streams.get(streamId);
    if (stream === undefined) return;
    stream.sendWindow += bytes;
    if (bytes === 0 || stream.sendWindow > windowBytesLimit) {
      this.#resetForError(stream, bytes === 0 ? errorCodes.protocol : errorCodes.flowControl);
    } else if (stream.isWaiting && !this.isFull) this.#pumpOne(stream);
  }
}

const nothing = Buffer.alloc(0);
const tooManyResets = new ConnectionError(errorCodes.enhanceYourCalm, "too many streams were reset");
const pingBytes = Buffer.from("faultlin");
/** Maximum size of a data frame, even if the client accepts more, so that streams take turns. */
const frameBytesUsed = 64 * 1024;
