/*
 * The server's side of one gRPC connection of a guest. It passes each call to a transport. The member's own server needs
 * Node's sockets and timers, and most of its code defends against clients that a test does not have.
 *
 * It ignores deadlines, because the client cancels the call itself. Source: RFC 9113; gRPC over HTTP/2.
 */

import { gunzipSync } from "node:zlib";
import { emptyBytes, rpcCodeNumbers } from "../../../core/index.ts";
import { messageOf } from "../../../core/text.ts";
import { newBytes, uint16At, uint32At } from "../../../core/wire/http2/buffers.ts";
import { ConnectionError, FrameReader, type FrameTarget, unpadded } from "../../../core/wire/http2/frame-reader.ts";
import {
  errorCodes,
  flagBits,
  frameBytesStandard,
  frameOf,
  frameTypes,
  headerFrames,
  number32,
  settingIds,
  windowBytesStandard,
} from "../../../core/wire/http2/frames.ts";
import { answerHead, refusalHead, requiresLeader, tokenOf, trailersOf } from "../../../core/wire/http2/grpc-headers.ts";
import { HpackDecoder, HpackError } from "../../../core/wire/http2/hpack.ts";
import { framed, MessageReader, type Unpack } from "../../../core/wire/http2/messages.ts";
import {
  type OpenCall,
  type Status,
  silentCall,
  type Transport,
} from "../../../scenarios/targets/client/calls/transport.ts";

interface ConnectionOptions {
  readonly transport: Transport;
  readonly member: number;
  readonly write: (bytes: Uint8Array) => void;
  /** The client does not speak HTTP/2. */
  readonly onMalformed: () => void;
}

interface Stream {
  readonly id: number;
  readonly reader: MessageReader;
  call: OpenCall;
  window: number;
  hasHeaders: boolean;
  /** The replies that wait for a window. */
  readonly unsent: { bytes: Uint8Array; readonly taken: () => void }[];
  /** It follows the last of them. */
  status: Status | undefined;
}

/** The member enforces its own limit. */
const requestBytesMax = 64 * 1024 * 1024;
const unpack: Unpack = (bytes, maxOutputLength) => gunzipSync(bytes, { maxOutputLength });
/** The client gets new credit when it has used half of a window. */
const creditBytes = windowBytesStandard >> 1;

export class GrpcConnection implements FrameTarget {
  readonly blockBytesMax = 1024 * 1024;
  isOpen = true;
  readonly #options: ConnectionOptions;
  readonly #reader = new FrameReader(this);
  readonly #headers = new HpackDecoder(this.blockBytesMax);
  readonly #streams = new Map<number, Stream>();
  /** The received bytes for which the client has no new credit, by stream. 0 is the connection. */
  readonly #owedBytes = new Map<number, number>();
  #window = windowBytesStandard;
  #streamWindow = windowBytesStandard;

  constructor(options: ConnectionOptions) {
    this.#options = options;
    this.#send(frameTypes.settings, 0, 0, emptyBytes);
  }

  read(piece: Uint8Array): void {
    try {
      this.#reader.read(piece);
    } catch (error) {
      if (!(error instanceof ConnectionError || error instanceof HpackError)) throw error;
      this.#options.onMalformed();
    }
  }

  /** @param reason what the history says about the open calls */
  close(reason: string): void {
    this.isOpen = false;
    for (const stream of [...this.#streams.values()]) this.#cancel(stream, reason);
  }

  frame(type: number, flags: number, streamId: number, payload: Uint8Array): void {
    const stream = this.#streams.get(streamId);
    const isAck = (flags & flagBits.ack) !== 0;
    if (type === frameTypes.data) this.#handleData(stream, flags, payload);
    else if (type === frameTypes.ping && !isAck) this.#send(type, flagBits.ack, 0, payload);
    else if (type === frameTypes.settings && !isAck) this.#handleSettings(payload);
    else if (type === frameTypes.reset && stream !== undefined) this.#cancel(stream, "the client canceled the call");
    else if (type === frameTypes.windowUpdate) {
      if (streamId === 0) this.#window += uint32At(payload, 0);
      else if (stream !== undefined) stream.window += uint32At(payload, 0);
      for (const each of this.#streams.values()) this.#transmit(each);
    }
  }

  block(id: number, endsStream: boolean, block: Uint8Array): void {
    const { headers } = this.#headers.decode(block);
    const { transport, member } = this.#options;
    const reader = new MessageReader({ bytesMax: requestBytesMax, unpack, allocate: newBytes }, (message) =>
      this.#request(stream, message),
    );
    const stream: Stream = {
      id,
      reader,
      call: silentCall,
      window: this.#streamWindow,
      hasHeaders: false,
      unsent: [],
      status: undefined,
    };
    this.#streams.set(id, stream);
    const head = {
      member,
      path: headers[":path"] ?? "",
      requireLeader: requiresLeader(headers),
      token: tokenOf(headers),
    };
    stream.call = transport(head, {
      message: (bytes, taken) => {
        stream.unsent.push({ bytes: framed(bytes), taken });
        this.#transmit(stream);
      },
      end: (status) => this.#end(stream, status),
    });
    if (endsStream) stream.call.halfClose();
  }

  incompleteBlock(): void {}

  #handleData(stream: Stream | undefined, flags: number, payload: Uint8Array): void {
    this.#credit(0, payload.length);
    if (stream === undefined) return;
    this.#credit(stream.id, payload.length);
    const refusal = stream.reader.add(unpadded(flags, payload));
    if (refusal !== undefined) this.#refuse(stream, refusal);
    else if ((flags & flagBits.endStream) !== 0) stream.call.halfClose();
  }

  #handleSettings(payload: Uint8Array): void {
    this.#send(frameTypes.settings, flagBits.ack, 0, emptyBytes);
    for (let at = 0; at < payload.length; at += 6) {
      if (uint16At(payload, at) !== settingIds.initialWindow) continue;
      const growth = uint32At(payload, at + 2) - this.#streamWindow;
      this.#streamWindow += growth;
      for (const stream of this.#streams.values()) stream.window += growth;
    }
    for (const stream of this.#streams.values()) this.#transmit(stream);
  }

  #request(stream: Stream, message: Uint8Array): void {
    try {
      stream.call.send(message);
    } catch (error) {
      // A request that the history cannot describe must not reach a member.
      const text = `faultline cannot record this call: ${messageOf(error)}`;
      this.#refuse(stream, { code: rpcCodeNumbers.INVALID_ARGUMENT, text });
    }
  }

  #refuse(stream: Stream, status: Status): void {
    stream.call.cancel(status.text);
    this.#end(stream, status);
  }

  #end(stream: Stream, status: Status): void {
    stream.call = silentCall;
    stream.status ??= status;
    this.#transmit(stream);
  }

  #cancel(stream: Stream, reason: string): void {
    const { call } = stream;
    this.#forget(stream);
    call.cancel(reason);
  }

  #forget(stream: Stream): void {
    stream.call = silentCall;
    this.#streams.delete(stream.id);
    this.#owedBytes.delete(stream.id);
  }

  #transmit(stream: Stream): void {
    const { id, unsent } = stream;
    for (let next = unsent[0]; next !== undefined && this.#streams.has(id); next = unsent[0]) {
      if (!stream.hasHeaders) this.#options.write(headerFrames(id, answerHead, false));
      stream.hasHeaders = true;
      const count = Math.min(next.bytes.length, frameBytesStandard, stream.window, this.#window);
      if (count <= 0) return;
      this.#send(frameTypes.data, 0, id, next.bytes.subarray(0, count));
      stream.window -= count;
      this.#window -= count;
      next.bytes = next.bytes.subarray(count);
      if (next.bytes.length === 0) unsent.shift()?.taken();
    }
    if (stream.status === undefined || !this.#streams.has(id)) return;
    this.#options.write(headerFrames(id, (stream.hasHeaders ? trailersOf : refusalHead)(stream.status), true));
    this.#send(frameTypes.reset, 0, id, number32(errorCodes.none));
    this.#forget(stream);
  }

  #credit(streamId: number, bytes: number): void {
    const owed = (this.#owedBytes.get(streamId) ?? 0) + bytes;
    this.#owedBytes.set(streamId, owed < creditBytes ? owed : 0);
    if (owed >= creditBytes) this.#send(frameTypes.windowUpdate, 0, streamId, number32(owed));
  }

  #send(type: number, flags: number, streamId: number, payload: Uint8Array): void {
    this.#options.write(frameOf({ type, flags, streamId }, payload));
  }
}
