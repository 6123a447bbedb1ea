/*
 * A gRPC client of one member, over the sockets that a world gives it. It connects at the first call, and again after
 * each lost connection. It has no time limits: the sessions have their own.
 */
import type { LeaseId, Request } from "../../../core/index.ts";
import { streamCalls, unaryCalls } from "../../../core/wire/calls.ts";
import { encodeHeaders } from "../../../core/wire/http2/hpack.ts";
import { Connection, type ConnectionOptions, type Dial, type Stream, type StreamHandlers } from "./connection.ts";
import {
  type BytesResult,
  type CallFailure,
  type CallMetadata,
  type CallResult,
  type Cancel,
  decoded,
  type KeepAliveResult,
  type MemberClient,
  type WatchHandlers,
  type WatchStream,
} from "./member-client.ts";

export interface GrpcClientOptions extends ConnectionOptions {
  readonly scheme: "http" | "https";
  /** host:port */
  readonly authority: string;
  /** Sent with each call that has no token of its own. */
  readonly token?: string | undefined;
}

const noSocket: Dial = () => ({ write: () => undefined, close: () => undefined });

export class GrpcClient implements MemberClient {
  readonly #options: GrpcClientOptions;
  /** Encoded header blocks of calls without metadata, by path. */
  readonly #heads = new Map<string, Uint8Array>();
  /** Includes earlier shared ones, on which a member that shuts down still answers. */
  #connections: Connection[] = [];
  /** The connection of all calls, and of every other watch. */
  #shared: Connection | undefined;
  #watches = 0;
  #isClosed = false;

  constructor(options: GrpcClientOptions) {
    this.#options = options;
  }

  /** See {@link Connection.unfinishedResponseBytes}. It includes calls that the client has given up. */
  get unfinishedResponseBytes(): number[] {
    return this.#connections.flatMap((connection) => connection.unfinishedResponseBytes);
  }

  call(request: Request, metadata: CallMetadata, done: (result: CallResult) => void): Cancel {
    const wire = unaryCalls[request.type];
    const replyOf = (bytes: Uint8Array): CallResult =>
      this.#decoded(wire.path, (): CallResult => ({ type: "reply", reply: { ok: true, ...wire.decodeAnswer(bytes) } }));
    return this.callBytes(wire.path, wire.encodeRequest(request), metadata, (result) =>
      done(result.type === "bytes" ? replyOf(result.bytes) : result),
    );
  }

  /** Sends one unary call as encoded bytes. */
  callBytes(path: string, request: Uint8Array, metadata: CallMetadata, done: (result: BytesResult) => void): Cancel {
    const connection = this.#connection();
    let answer: BytesResult = { type: "connectionLost" };
    const stream = connection.newStream(this.#headOf(path, metadata), true, {
      message: (bytes) => {
        answer = { type: "bytes", bytes };
      },
      ended: (failure) => done(failure ?? answer),
    });
    connection.send(stream, request);
    return () => {
      // The stream stays open, so that a check can see whether a response that has begun also ends.
      if (stream.receivedBytes === undefined) connection.cancel(stream);
    };
  }

  /** Opens any call for messages that are encoded already. It reaches the member with its first message. */
  openBytes(
    { path, isUnary }: { readonly path: string; readonly isUnary: boolean },
    metadata: CallMetadata,
    handlers: StreamHandlers,
  ): {
    readonly send: (message: Uint8Array) => void;
    readonly halfClose: () => void;
    readonly cancel: Cancel;
    readonly setUnread: (bytes: number) => void;
  } {
    const connection = this.#connection();
    const stream = connection.newStream(this.#headOf(path, metadata), isUnary, handlers);
    return {
      send: (message) => connection.send(stream, message),
      halfClose: () => connection.halfClose(stream),
      cancel: () => connection.cancel(stream),
      setUnread: (bytes) => connection.setUnread(stream, bytes),
    };
  }

  keepAlive(leaseId: LeaseId, metadata: CallMetadata, done: (result: KeepAliveResult) => void): Cancel {
    const wire = streamCalls.leaseKeepAlive;
    const connection = this.#connection();
    const stream: Stream = connection.newStream(this.#headOf(wire.path, metadata), false, {
      message: (bytes) => {
        connection.cancel(stream);
        const reply = this.#decoded(wire.path, () => wire.decodeReply(bytes));
        if (reply.type === "leaseKeepAlive") done({ type: "reply", reply });
        else if (reply.type === "status") done(reply);
      },
      ended: (failure) => done(failure ?? { type: "connectionLost" }),
    });
    connection.send(stream, wire.encodeRequest({ type: "leaseKeepAlive", leaseId }));
    return () => connection.cancel(stream);
  }

  watch(handlers: WatchHandlers, metadata: CallMetadata = {}): WatchStream {
    const wire = streamCalls.watch;
    // Other traffic on a connection can hide that a stream waits in vain, and can also be what holds it up.
    const isAlone = this.#watches++ % 2 === 1;
    const connection = isAlone ? this.#open() : this.#connection();
    const arrived: Uint8Array[] = [];
    let unreadBytes = 0;
    let isOpen = true;
    let isTaken = true;
    let isDelivering = false;
    const deliver = (): void => {
      // A handler may call `taken` before it returns.
      if (isDelivering) return;
      isDelivering = true;
      while (isOpen && isTaken) {
        const bytes = arrived.shift();
        if (bytes === undefined) break;
        unreadBytes -= bytes.length;
        const reply = this.#decoded(wire.path, () => wire.decodeReply(bytes));
        isTaken = reply.type !== "watch";
        if (reply.type === "watch") handlers.reply(reply);
        else if (reply.type === "status") {
          connection.cancel(stream);
          stream.handlers.ended(reply);
        }
      }
      isDelivering = false;
      connection.setUnread(stream, unreadBytes);
    };
    const stream: Stream = connection.newStream(this.#headOf(wire.path, metadata), false, {
      message: (bytes) => {
        arrived.push(bytes);
        unreadBytes += bytes.length;
        deliver();
      },
      receiving: handlers.receiving,
      ended: (failure) => {
        if (isAlone) connection.close();
        if (isOpen) handlers.ended(reasonOf(failure));
        isOpen = false;
      },
    });
    return {
      request: (request) => {
        if (isOpen) connection.send(stream, wire.encodeRequest(request));
      },
      taken: () => {
        isTaken = true;
        deliver();
      },
      close: () => {
        isOpen = false;
        if (isAlone) connection.close();
        else connection.cancel(stream);
      },
    };
  }

  /** Calls in flight end as lost, and later ones as refused. */
  close(): void {
    this.#isClosed = true;
    for (const connection of this.#connections) connection.close();
  }

  #connection(): Connection {
    if (this.#shared?.takesStreams !== true) this.#shared = this.#open();
    return this.#shared;
  }

  #open(): Connection {
    const fresh = new Connection(this.#isClosed ? { ...this.#options, dial: noSocket } : this.#options);
    if (this.#isClosed) fresh.close();
    this.#connections = [...this.#connections.filter(({ isOpen }) => isOpen), fresh];
    return fresh;
  }

  #decoded<Result>(path: string, decode: () => Result): Result | Extract<CallResult, { type: "status" }> {
    return decoded(path, decode, this.#options.onMalformed);
  }

  #headOf(path: string, { requireLeader, token = this.#options.token }: CallMetadata): Uint8Array {
    const isPlain = requireLeader !== true && token === this.#options.token;
    const known = isPlain ? this.#heads.get(path) : undefined;
    if (known !== undefined) return known;
    const head = encodeHeaders([
      [":method", "POST"],
      [":scheme", this.#options.scheme],
      [":path", path],
      [":authority", this.#options.authority],
      ["content-type", "application/grpc"],
      ["te", "trailers"],
      ...(requireLeader === true ? [["hasleader", "true"] as const] : []),
      ...(token === undefined ? [] : [["token", token] as const]),
    ]);
    if (isPlain) this.#heads.set(path, head);
    return head;
  }
}

function reasonOf(failure: CallFailure | undefined): string {
  if (failure === undefined) return "ended by the member";
  if (failure.type === "status") return `${failure.code}: ${failure.text}`;
  return `UNAVAILABLE: ${failure.type === "connectionLost" ? "connection lost" : "connection refused"}`;
}
