/*
 * The client side of one HTTP/2 connection that carries gRPC calls. A gRPC library spends more processor time on a call
 * than the member that answers it, so it would limit the load of a drill. Source: RFC 9113; gRPC over HTTP/2.
 */
import type { Socket } from "node:net";
import { rpcCodeNumbers } from "../../../core/index.ts";
import { uint16At, uint32At } from "../../../core/wire/http2/buffers.ts";
import { FrameReader, type FrameTarget, unpadded } from "../../../core/wire/http2/frame-reader.ts";
import {
  errorCodes,
  flagBits,
  frameBytesStandard,
  frameOf,
  frameTypes,
  headerFrames,
  number32,
  settingIds,
  windowBytesLimit,
  windowBytesStandard,
} from "../../../core/wire/http2/frames.ts";
import { HpackDecoder } from "../../../core/wire/http2/hpack.ts";
import { framed, MessageReader } from "../../../core/wire/http2/messages.ts";
import type { CallFailure } from "../../client/client.ts";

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
  sendWindow = 0;
  /** Bytes that have arrived, and for which the server has no new credit yet. */
  owedBytes = 0;
  /** Bytes of complete messages that the client has not read yet. */
  unreadBytes = 0;
  /** All data bytes of the response; undefined until its headers have arrived. */
  receivedBytes: number | undefined;

  /** @param head the encoded header block */
  constructor(head: Uint8Array, isUnary: boolean, handlers: StreamHandlers) {
    this.head = head;
    this.isUnary = isUnary;
    this.handlers = handlers;
    this.reader = new MessageReader({ bytesMax: windowBytesLimit, allocate: Buffer.allocUnsafe }, handlers.message);
  }
}

const preface = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
const nothing = Buffer.alloc(0);
const codeNames = new Map<number, string>(Object.entries(rpcCodeNumbers).map(([name, code]) => [code, name]));

export class Connection implements FrameTarget {
  readonly blockBytesMax = 1024 * 1024;
  isOpen = true;
  readonly #socket: Socket;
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

  /**
   * @param socket may still be connecting
   * @param windowBytes what the server may send on all streams before it gets new credit; above the standard window
   * @param onMalformed called when the server breaks the protocol; the connection then closes
   */
  constructor(socket: Socket, windowBytes: number, onMalformed: (problem: string) => void) {
    this.#onMalformed = onMalformed;
    this.#socket = socket;
    this.#windowBytes = windowBytes;
    const reader = new FrameReader(this, { hasPreface: false });
    let failure: NodeJS.ErrnoException | undefined;
    socket.on("error", (error) => {
      failure = error;
    });
    socket.on("close", () => this.#handleClose(failure));
    socket.on("data", (piece: Uint8Array) => {
      try {
        reader.read(piece);
      } catch (error) {
        if (!(error instanceof Error && ["ConnectionError", "HpackError"].includes(error.name))) throw error;
        this.#reject(error.message);
      }
    });
    this.#write(preface);
    this.#writeFrame(frameTypes.settings, 0, 0, nothing);
    this.#writeFrame(frameTypes.windowUpdate, 0, 0, number32(windowBytes - windowBytesStandard));
  }

  get takesStreams(): boolean {
    return this.isOpen && !this.#isDraining;
  }

  /** The size so far of each response to a unary call that has begun and not ended. */
  get unfinishedResponseBytes(): number[] {
    return [...this.#streams.values()].flatMap(({ isUnary, receivedBytes }) => (isUnary ? (receivedBytes ?? []) : []));
  }

  /** Sends a message. The first one opens the stream. A unary stream ends with it. */
  send(stream: Stream, message: Uint8Array): void {
    if (stream.id !== 0 && !this.#streams.has(stream.id)) return;
    stream.unsent.push(framed(message));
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

  close(): void {
    this.#socket.destroy();
  }

  // ---- receiving -----------------------------------------------------------------------------------------------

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
    this.#writeFrame(frameTypes.settings, flagBits.ack, 0, nothing);
    this.#isReady = true;
    for (const stream of this.#waiting) this.#transmit(stream);
  }

  #reject(problem: string): void {
    this.#onMalformed(problem);
    this.#socket.destroy(new Error(problem));
  }

  #handleClose(error: NodeJS.ErrnoException | undefined): void {
    this.isOpen = false;
    const reason = error === undefined || error.code === "ECONNREFUSED" ? {} : { reason: error.message };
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
      this.#write(headerFrames(stream.id, stream.head, false));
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
    }
    if (stream.unsent.length > 0) this.#waiting.add(stream);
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
    this.#write(frameOf({ type, flags, streamId }, payload));
  }

  /** Collects the frames of one turn of the event loop into one write. */
  #write(bytes: Uint8Array): void {
    if (this.#out.push(bytes) > 1) return;
    setImmediate(() => {
      const out = Buffer.concat(this.#out);
      this.#out = [];
      if (!this.#socket.destroyed) this.#socket.write(out);
    });
  }
}

const percentDecoded = (text: string): string =>
  text.replace(/(?:%[0-9A-Fa-f]{2})+/g, (bytes) => Buffer.from(bytes.replaceAll("%", ""), "hex").toString());
