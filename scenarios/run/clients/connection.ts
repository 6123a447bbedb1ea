/*
 * The client side of one HTTP/2 connection that carries gRPC calls. A gRPC library spends more processor time on a call
 * than the member that answers it, so it would limit the load of a drill. Source: RFC 9113; gRPC over HTTP/2.
 */
import { ByteSlab, bytesOfText, emptyBytes, rpcCodeNumbers, utf8Decode } from "../../../core/index.ts";
import { type Allocate, joined, uint16At, uint32At } from "../../../core/wire/http2/buffers.ts";
import { ConnectionError, FrameReader, type FrameTarget, unpadded } from "../../../core/wire/http2/frame-reader.ts";
import {
  errorCodes,
  flagBits,
  frameBytesStandard,
  frameOf,
  frameTypes,
  headerFrames,
  number32,
  preface,
  settingIds,
  windowBytesLimit,
  windowBytesStandard,
} from "../../../core/wire/http2/frames.ts";
import { HpackDecoder, HpackError } from "../../../core/wire/http2/hpack.ts";
import { framed, MessageReader } from "../../../core/wire/http2/messages.ts";
import type { Later } from "../../later.ts";
import type { CallFailure } from "./member-client.ts";

/** A TCP connection, with or without TLS. */
export interface ByteSocket {
  /** Takes all bytes, also while the socket connects. They do not change afterwards. */
  write(bytes: Uint8Array): void;
  /** May be called again, and after the socket has closed. */
  close(): void;
}

export interface SocketListener {
  /** @param piece must not change afterwards */
  data(piece: Uint8Array): void;
  /** @param reason the error; absent if the port is closed or the other side has closed the socket */
  closed(reason?: string): void;
}

/** Begins to connect. The listener is not called before this function returns. */
export type Dial = (listener: SocketListener) => ByteSocket;

export interface ConnectionOptions {
  readonly dial: Dial;
  readonly later: Later;
  /** What the server may send on all streams before it gets new credit; above the standard window. Absent: the limit. */
  readonly windowBytes?: number | undefined;
  /** Called when the server breaks the protocol. */
  readonly onMalformed: (problem: string) => void;
}

export interface StreamHandlers {
  readonly message: (bytes: Uint8Array) => void;
  /** Called while a message arrives in several pieces. */
  readonly receiving?: (() => void) | undefined;
  /** Called once, unless the stream is cancelled. undefined: the server ended it with the status OK. */
  readonly ended: (failure: CallFailure | undefined) => void;
}

/** One call. Only its connection changes the fields. */
export class Stream {
  /** 0 until its headers are sent. */
  id = 0;
  readonly head: Uint8Array;
  readonly isUnary: boolean;
  readonly handlers: StreamHandlers;
  readonly reader: MessageReader;
  readonly unsent: Uint8Array[] = [];
  /** "closing": the client has no further message, and the server does not know it yet. */
  sending: "open" | "closing" | "closed" = "open";
  sendWindow = 0;
  /** Bytes that have arrived, and for which the server has no new credit yet. */
  owedBytes = 0;
  /** Bytes of complete messages that the client has not read yet. */
  unreadBytes = 0;
  /** All data bytes of the response; undefined until its headers have arrived. */
  receivedBytes: number | undefined;

  constructor(head: Uint8Array, isUnary: boolean, handlers: StreamHandlers, allocate: Allocate) {
    this.head = head;
    this.isUnary = isUnary;
    this.handlers = handlers;
    this.reader = new MessageReader({ bytesMax: windowBytesLimit, allocate }, handlers.message);
  }
}

const codeNames = new Map<number, string>(Object.entries(rpcCodeNumbers).map(([name, code]) => [code, name]));

export class Connection implements FrameTarget {
  readonly blockBytesMax = 1024 * 1024;
  isOpen = true;
  readonly #socket: ByteSocket;
  readonly #later: Later;
  readonly #slab = new ByteSlab();
  readonly #allocate: Allocate = (length) => this.#slab.take(length);
  readonly #reader = new FrameReader(this, { hasPreface: false, allocate: this.#allocate });
  readonly #windowBytes: number;
  readonly #onMalformed: (problem: string) => void;
  readonly #headers = new HpackDecoder(this.blockBytesMax);
  readonly #streams = new Map<number, Stream>();
  /** Streams that wait for the server's settings or for a larger window. */
  readonly #waiting = new Set<Stream>();
  #isReady = false;
  #isDraining = false;
  #nextId = 1;
  #sendWindow = windowBytesStandard;
  #streamWindow = windowBytesStandard;
  #owedBytes = 0;
  #out: Uint8Array[] = [];

  constructor({ dial, later, windowBytes = windowBytesLimit, onMalformed }: ConnectionOptions) {
    this.#onMalformed = onMalformed;
    this.#later = later;
    this.#windowBytes = windowBytes;
    this.#socket = dial({ data: (piece) => this.#read(piece), closed: (reason) => this.#handleClose(reason) });
    this.#write(preface);
    this.#writeFrame(frameTypes.settings, 0, 0, emptyBytes);
    this.#writeFrame(frameTypes.windowUpdate, 0, 0, number32(windowBytes - windowBytesStandard));
  }

  get takesStreams(): boolean {
    return this.isOpen && !this.#isDraining;
  }

  /** The size so far of each response to a unary call that has begun and not ended. */
  get unfinishedResponseBytes(): number[] {
    return [...this.#streams.values()].flatMap(({ isUnary, receivedBytes }) => (isUnary ? (receivedBytes ?? []) : []));
  }

  /** @param head the encoded header block */
  newStream(head: Uint8Array, isUnary: boolean, handlers: StreamHandlers): Stream {
    return new Stream(head, isUnary, handlers, this.#allocate);
  }

  /** Sends a message. The first one opens the stream. A unary stream ends with it. */
  send(stream: Stream, message: Uint8Array): void {
    if (stream.id !== 0 && !this.#streams.has(stream.id)) return;
    stream.unsent.push(framed(message, this.#allocate));
    this.#transmit(stream);
  }

  /** Tells the server, after the messages so far, that no further one follows. Its replies still arrive. */
  halfClose(stream: Stream): void {
    if (stream.sending !== "open" || (stream.id !== 0 && !this.#streams.has(stream.id))) return;
    stream.sending = "closing";
    this.#transmit(stream);
  }

  /** The server gets no credit for unread messages, so it must stop when they fill the window of 64 KiB. */
  setUnread(stream: Stream, bytes: number): void {
    stream.unreadBytes = bytes;
    this.#grantCredit(stream);
  }

  cancel(stream: Stream): void {
    this.#waiting.delete(stream);
    if (this.#streams.delete(stream.id)) this.#writeFrame(frameTypes.reset, 0, stream.id, number32(errorCodes.cancel));
  }

  /** Its streams end in a later event. */
  close(reason?: string): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.#socket.close();
    this.#later(0, () => this.#handleClose(reason));
  }

  // ---- receiving -----------------------------------------------------------------------------------------------

  #read(piece: Uint8Array): void {
    try {
      this.#reader.read(piece);
    } catch (error) {
      if (!(error instanceof ConnectionError || error instanceof HpackError)) throw error;
      this.#reject(error.message);
    }
  }

  frame(type: number, flags: number, streamId: number, payload: Uint8Array): void {
    const stream = this.#streams.get(streamId);
    const isAck = (flags & flagBits.ack) !== 0;
    if (type === frameTypes.data) this.#handleData(stream, flags, payload);
    else if (type === frameTypes.windowUpdate) {
      if (streamId === 0) this.#sendWindow += uint32At(payload, 0);
      else if (stream !== undefined) stream.sendWindow += uint32At(payload, 0);
      for (const waiting of this.#waiting) this.#transmit(waiting);
    } else if (type === frameTypes.ping && !isAck) this.#writeFrame(type, flagBits.ack, 0, payload);
    else if (type === frameTypes.settings && !isAck) this.#handleSettings(payload);
    else if (type === frameTypes.goAway) this.#isDraining = true;
    else if (type === frameTypes.reset && stream !== undefined) {
      // A server refuses a stream only before it has processed any of it (RFC 9113 §8.7).
      const isRefused = uint32At(payload, 0) === errorCodes.refusedStream;
      this.#end(stream, { type: isRefused ? "connectionRefused" : "connectionLost" });
    }
  }

  block(streamId: number, endsStream: boolean, block: Uint8Array): void {
    const { headers } = this.#headers.decode(block);
    const stream = this.#streams.get(streamId);
    if (stream === undefined) return;
    stream.receivedBytes ??= 0;
    if (!endsStream) return;
    const { "grpc-status": status, "grpc-message": text = "" } = headers;
    if (stream.unsent.length > 0 || !stream.isUnary) this.cancel(stream);
    const code = codeNames.get(Number(status)) ?? "UNKNOWN";
    this.#end(stream, status === "0" ? undefined : { type: "status", code, text: percentDecoded(text) });
  }

  incompleteBlock(): void {}

  #handleData(stream: Stream | undefined, flags: number, payload: Uint8Array): void {
    this.#owedBytes += payload.length;
    if (this.#owedBytes > this.#windowBytes / 2) {
      this.#writeFrame(frameTypes.windowUpdate, 0, 0, number32(this.#owedBytes));
      this.#owedBytes = 0;
    }
    if (stream === undefined) return;
    stream.owedBytes += payload.length;
    stream.receivedBytes = (stream.receivedBytes ?? 0) + payload.length;
    const problem = stream.reader.add(unpadded(flags, payload));
    if (problem !== undefined) this.#reject(problem.text);
    if (stream.reader.heldBytes > 0) stream.handlers.receiving?.();
    this.#grantCredit(stream);
  }

  #handleSettings(payload: Uint8Array): void {
    for (let at = 0; at + 6 <= payload.length; at += 6) {
      if (uint16At(payload, at) !== settingIds.initialWindow) continue;
      const window = uint32At(payload, at + 2);
      for (const stream of this.#streams.values()) stream.sendWindow += window - this.#streamWindow;
      this.#streamWindow = window;
    }
    this.#writeFrame(frameTypes.settings, flagBits.ack, 0, emptyBytes);
    this.#isReady = true;
    for (const stream of this.#waiting) this.#transmit(stream);
  }

  #reject(problem: string): void {
    this.#onMalformed(`a frame cannot be decoded: ${problem}`);
    this.close(problem);
  }

  #handleClose(error: string | undefined): void {
    this.isOpen = false;
    const reason = error === undefined ? {} : { reason: error };
    for (const stream of new Set([...this.#streams.values(), ...this.#waiting])) {
      this.#end(stream, stream.id === 0 ? { type: "connectionRefused", ...reason } : { type: "connectionLost" });
    }
  }

  #end(stream: Stream, failure: CallFailure | undefined): void {
    this.#streams.delete(stream.id);
    this.#waiting.delete(stream);
    stream.handlers.ended(failure);
  }

  // ---- sending -------------------------------------------------------------------------------------------------

  /** Sends nothing before the server's settings have arrived, so that a call to a member that is down has no effect. */
  #transmit(stream: Stream): void {
    if (this.#isReady && stream.id === 0) {
      stream.id = this.#nextId;
      this.#nextId += 2;
      stream.sendWindow = this.#streamWindow;
      this.#streams.set(stream.id, stream);
      this.#write(headerFrames(stream.id, stream.head, false, this.#allocate));
    }
    for (let bytes = stream.unsent[0]; bytes !== undefined; bytes = stream.unsent[0]) {
      const length = Math.min(bytes.length, frameBytesStandard, this.#sendWindow, stream.sendWindow);
      if (length <= 0) break;
      if (length === bytes.length) stream.unsent.shift();
      else stream.unsent[0] = bytes.subarray(length);
      this.#sendWindow -= length;
      stream.sendWindow -= length;
      const flags = stream.isUnary && stream.unsent.length === 0 ? flagBits.endStream : 0;
      this.#writeFrame(frameTypes.data, flags, stream.id, bytes.subarray(0, length));
      if (flags !== 0) stream.sending = "closed";
    }
    if (stream.sending === "closing" && stream.id !== 0 && stream.unsent.length === 0) {
      stream.sending = "closed";
      this.#writeFrame(frameTypes.data, flagBits.endStream, stream.id, emptyBytes);
    }
    if (stream.unsent.length > 0 || stream.sending === "closing") this.#waiting.add(stream);
    else this.#waiting.delete(stream);
  }

  #grantCredit(stream: Stream): void {
    const { owedBytes, unreadBytes, reader } = stream;
    // The next message may be larger than the window, so its first part counts as read.
    const credit = unreadBytes === 0 ? owedBytes : owedBytes - unreadBytes - reader.heldBytes;
    if (credit < frameBytesStandard || !this.#streams.has(stream.id)) return;
    this.#writeFrame(frameTypes.windowUpdate, 0, stream.id, number32(credit));
    stream.owedBytes -= credit;
  }

  #writeFrame(type: number, flags: number, streamId: number, payload: Uint8Array): void {
    this.#write(frameOf({ type, flags, streamId }, payload, this.#allocate));
  }

  /** Collects the frames of one event into one write. */
  #write(bytes: Uint8Array): void {
    if (this.#out.push(bytes) > 1) return;
    this.#later(0, () => {
      const out = joined(this.#out, this.#allocate);
      this.#out = [];
      if (this.isOpen) this.#socket.write(out);
    });
  }
}

const percentDecoded = (text: string): string =>
  utf8Decode(
    bytesOfText(text.replace(/%([0-9a-f]{2})/gi, (_all, hex) => String.fromCharCode(Number.parseInt(hex, 16)))),
  );
