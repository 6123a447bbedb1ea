/*
 * A gRPC client that writes HTTP/2 frames itself, for tests that no gRPC library allows: 100,000 calls without a
 * promise each, abandoned streams, answers that are never read, and invalid frames. Each client has one connection.
 */
import { connect, type Socket } from "node:net";
import { resetSocket } from "../../chaos/targets/client/proxy/reset-socket.ts";
import { frameHeadBytes, frameOf, frameTypes, number32, preface, settingIds } from "../../core/wire/http2/frames.ts";
import { encodeHeaders, HpackDecoder } from "../../core/wire/http2/hpack.ts";
import { framed } from "../../core/wire/http2/messages.ts";

const endHeaders = 4;
const endStream = 1;
const windowMax = 2 ** 31 - 1;

export interface FloodOptions {
  /** Flow-control window of each stream. Absent: the largest one. */
  readonly streamWindowBytes?: number;
  /** Whether the client leaves pings unanswered. */
  readonly isSilent?: boolean;
}

/** What the server sent on one stream. */
export interface FloodAnswer {
  /** Complete gRPC messages. */
  readonly messages: Buffer[];
  /** The gRPC status, once the server has ended the stream. After a reset, `reset` has its code instead. */
  status: number | undefined;
  text: string;
  reset: number | undefined;
}

export class FloodClient {
  readonly socket: Socket;
  /** The last GOAWAY frame. */
  goAway: { readonly code: number; readonly text: string } | undefined;
  isClosed = false;
  pongs = 0;
  pings = 0;
  /** Receives every message. When set, answers do not collect messages. */
  onMessage: ((streamId: number, message: Buffer) => void) | undefined;
  onEnd: ((streamId: number, answer: FloodAnswer) => void) | undefined;
  readonly #answers = new Map<number, FloodAnswer>();
  /** Pieces of incomplete messages by stream, and their total size. */
  readonly #partial = new Map<number, { pieces: Buffer[]; bytes: number }>();
  readonly #heads = new Map<string, Uint8Array>();
  readonly #decoder = new HpackDecoder(64 * 1024);
  readonly #answersPings: boolean;
  #rest: Buffer = Buffer.alloc(0);
  #nextStreamId = 1;
  #unreturned = 0;
  #waiting: (() => void)[] = [];
  #out: Uint8Array[] = [];

  constructor(port: number, { streamWindowBytes = windowMax, isSilent = false }: FloodOptions = {}) {
    this.#answersPings = !isSilent;
    this.socket = connect({ port, host: "127.0.0.1", noDelay: true });
    this.socket.on("data", (piece: Buffer) => this.#read(piece));
    // Tests read `isClosed` and `goAway` instead.
    this.socket.on("error", () => {});
    this.socket.on("close", () => {
      this.isClosed = true;
      this.#wake();
    });
    const window = Buffer.alloc(6);
    window.writeUInt16BE(settingIds.initialWindow, 0);
    window.writeUInt32BE(streamWindowBytes, 2);
    this.socket.write(preface);
    this.frame(frameTypes.settings, 0, 0, window);
    this.frame(frameTypes.windowUpdate, 0, 0, number32(windowMax - 65_535));
  }

  /** Sends a frame unchecked. All frames of one turn of the event loop go into one write. */
  frame(type: number, flags: number, streamId: number, payload: Uint8Array): void {
    this.#write(frameOf({ type, flags, streamId }, payload));
  }

  /** Opens a stream without sending a message, and returns its id. */
  open(path: string): number {
    const streamId = this.#nextStreamId;
    this.#nextStreamId += 2;
    let head = this.#heads.get(path);
    if (head === undefined) {
      head = encodeHeaders([
        ...([
          [":method", "POST"],
          [":scheme", "http"],
          [":path", path],
        ] as const),
        ...([
          [":authority", "flood"],
          ["content-type", "application/grpc"],
          ["te", "trailers"],
        ] as const),
      ]);
      this.#heads.set(path, head);
    }
    this.frame(frameTypes.headers, endHeaders, streamId, head);
    this.#answers.set(streamId, { messages: [], status: undefined, text: "", reset: undefined });
    return streamId;
  }

  send(streamId: number, message: Uint8Array, isLast = false): void {
    const bytes = framed(message);
    for (let at = 0; at < bytes.length; at += 16_384) {
      const isEnd = isLast && at + 16_384 >= bytes.length;
      this.frame(frameTypes.data, isEnd ? endStream : 0, streamId, bytes.subarray(at, at + 16_384));
    }
  }

  /** Opens a stream, sends one request and half-closes the stream. */
  call(path: string, message: Uint8Array): number {
    const streamId = this.open(path);
    this.send(streamId, message, true);
    return streamId;
  }

  reset(streamId: number): void {
    this.frame(frameTypes.reset, 0, streamId, number32(8));
  }

  answerOf(streamId: number): FloodAnswer {
    const answer = this.#answers.get(streamId);
    if (answer === undefined) throw new Error(`no stream ${streamId}`);
    return answer;
  }

  /** Discards the state of a stream and ignores everything that still arrives on it. */
  discard(streamId: number): void {
    this.#answers.delete(streamId);
    this.#partial.delete(streamId);
  }

  /** Makes a unary call and waits until it ends. */
  async unary(path: string, message: Uint8Array): Promise<FloodAnswer> {
    const streamId = this.call(path, message);
    const answer = this.answerOf(streamId);
    await this.until(() => answer.status !== undefined || answer.reset !== undefined);
    this.discard(streamId);
    return answer;
  }

  /** Waits until the server answers a ping, and thus has read everything sent before. */
  async ping(): Promise<void> {
    const before = this.pongs;
    this.frame(frameTypes.ping, 0, 0, Buffer.alloc(8));
    await this.until(() => this.pongs > before);
  }

  /** Waits until the operating system has accepted all written bytes. */
  async sent(): Promise<void> {
    await new Promise((resolve) => setImmediate(resolve));
    if (this.socket.writableNeedDrain) await new Promise<void>((resolve) => this.socket.once("drain", () => resolve()));
  }

  /** Waits for the condition, and checks it after each received packet. Throws when the connection closes. */
  async until(condition: () => boolean): Promise<void> {
    while (!condition()) {
      if (this.isClosed) throw new Error(`the connection is closed: ${JSON.stringify(this.goAway)}`);
      await new Promise<void>((resolve) => this.#waiting.push(resolve));
    }
  }

  async closed(): Promise<void> {
    while (!this.isClosed) await new Promise<void>((resolve) => this.#waiting.push(resolve));
  }

  /** Resets the TCP connection without closing HTTP/2 first. */
  resetConnection(): void {
    resetSocket(this.socket);
  }

  #write(bytes: Uint8Array): void {
    this.#out.push(bytes);
    if (this.#out.length > 1) return;
    process.nextTick(() => {
      const out = this.#out;
      this.#out = [];
      this.socket.write(Buffer.concat(out));
    });
  }

  #wake(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const each of waiting) each();
  }

  #read(piece: Buffer): void {
    const bytes = this.#rest.length === 0 ? piece : Buffer.concat([this.#rest, piece]);
    let at = 0;
    while (bytes.length - at >= frameHeadBytes) {
      const end = at + frameHeadBytes + bytes.readUIntBE(at, 3);
      if (end > bytes.length) break;
      const streamId = bytes.readUInt32BE(at + 5) & 0x7fff_ffff;
      this.#frame(bytes[at + 3] ?? 0, bytes[at + 4] ?? 0, streamId, bytes.subarray(at + frameHeadBytes, end));
      at = end;
    }
    this.#rest = bytes.subarray(at);
    this.#wake();
  }

  #frame(type: number, flags: number, streamId: number, payload: Buffer): void {
    if (type === frameTypes.goAway) {
      this.goAway = { code: payload.readUInt32BE(4), text: payload.subarray(8).toString() };
    } else if (type === frameTypes.ping) {
      if ((flags & 1) !== 0) this.pongs += 1;
      else {
        this.pings += 1;
        if (this.#answersPings) this.frame(frameTypes.ping, 1, 0, payload);
      }
    } else if (type === frameTypes.settings) {
      if ((flags & 1) === 0) this.frame(frameTypes.settings, 1, 0, Buffer.alloc(0));
    } else if (type === frameTypes.data) {
      this.#data(streamId, payload);
      if ((flags & endStream) !== 0) throw new Error("a gRPC server ends streams with trailers, not with data");
    } else if (type === frameTypes.headers) this.#headers(flags, streamId, payload);
    else if (type === frameTypes.reset) this.#ended(streamId, { reset: payload.readUInt32BE(0) });
  }

  #headers(flags: number, streamId: number, payload: Buffer): void {
    if ((flags & endHeaders) === 0) throw new Error("the client supports only header blocks of one frame");
    const { headers } = this.#decoder.decode(payload);
    if ((flags & endStream) === 0) return;
    const text = decodeURIComponent(headers["grpc-message"] ?? "");
    this.#ended(streamId, { status: Number(headers["grpc-status"]), text });
  }

  #ended(streamId: number, end: Partial<FloodAnswer>): void {
    const answer = this.#answers.get(streamId);
    if (answer === undefined || answer.status !== undefined || answer.reset !== undefined) return;
    Object.assign(answer, end);
    this.onEnd?.(streamId, answer);
  }

  #data(streamId: number, payload: Buffer): void {
    this.#unreturned += payload.length;
    // Returns the window of the connection only. Tests limit the window of a stream by an option.
    if (this.#unreturned > 2 ** 20) {
      this.frame(frameTypes.windowUpdate, 0, 0, number32(this.#unreturned));
      this.#unreturned = 0;
    }
    const answer = this.#answers.get(streamId);
    if (answer === undefined) return;
    const before = this.#partial.get(streamId) ?? { pieces: [], bytes: 0 };
    before.pieces.push(payload);
    before.bytes += payload.length;
    this.#partial.set(streamId, before);
    const first = before.pieces[0] ?? payload;
    if (first.length >= 5 && before.bytes < 5 + first.readUInt32BE(1)) return;
    let bytes = Buffer.concat(before.pieces, before.bytes);
    while (bytes.length >= 5 && bytes.length >= 5 + bytes.readUInt32BE(1)) {
      const message = bytes.subarray(5, 5 + bytes.readUInt32BE(1));
      bytes = bytes.subarray(5 + message.length);
      if (this.onMessage === undefined) answer.messages.push(Buffer.from(message));
      else this.onMessage(streamId, message);
    }
    if (bytes.length === 0) this.#partial.delete(streamId);
    else this.#partial.set(streamId, { pieces: [bytes], bytes: bytes.length });
  }
}
