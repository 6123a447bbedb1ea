/*
 * The client with which a drill puts load on a member that it started. Unary calls and watches use the lean connection
 * of connection.ts; the rare other streams use the gRPC library.
 */
import { readFileSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { connect as connectSecurely } from "node:tls";
import { streamCalls } from "../../../core/wire/calls.ts";
import { windowBytesLimit } from "../../../core/wire/http2/frames.ts";
import { encodeHeaders } from "../../../core/wire/http2/hpack.ts";
import {
  type BytesResult,
  type CallFailure,
  type CallSettings,
  EtcdClient,
  type Pending,
  type WatchHandlers,
  type WatchStream,
} from "../../client/client.ts";
import { AdminClient } from "../../cluster/admin-client.ts";
import type { Certificates } from "../../cluster/certificates.ts";
import { Connection, Stream } from "./connection.ts";

export class LoadClient extends EtcdClient {
  readonly #url: URL;
  readonly #certificates: Certificates | undefined;
  readonly #windowBytes: number;
  /** Encoded header blocks of calls without metadata, by path. */
  readonly #heads = new Map<string, Uint8Array>();
  /** Includes earlier shared ones, on which a member that shuts down still answers. */
  #connections: Connection[] = [];
  /** The connection of all calls, and of every other watch. */
  #shared: Connection | undefined;
  #watches = 0;
  #isClosed = false;

  /**
   * @param certificates undefined: no TLS
   * @param windowBytes the flow control window of each connection
   */
  constructor(url: string, certificates: Certificates | undefined, windowBytes = windowBytesLimit) {
    super(new AdminClient(certificates ?? {}).clientOptionsOf(url));
    this.#url = new URL(url);
    this.#certificates = certificates;
    this.#windowBytes = windowBytes;
  }

  /** See {@link Connection.unfinishedResponseBytes}. It includes calls that the client has given up. */
  get unfinishedResponseBytes(): number[] {
    return this.#connections.flatMap((connection) => connection.unfinishedResponseBytes);
  }

  override callBytes(path: string, request: Uint8Array, settings: CallSettings = {}): Pending<BytesResult> {
    if (this.#isClosed) return { result: Promise.resolve({ type: "connectionRefused" }), cancel: () => undefined };
    const connection = this.#connection();
    let resolve: (result: BytesResult) => void;
    const result = new Promise<BytesResult>((given) => {
      resolve = given;
    });
    let answer: BytesResult = { type: "connectionLost" };
    const finish = (failure: CallFailure | undefined): void => {
      clearTimeout(timer);
      resolve(failure ?? answer);
    };
    const stream = new Stream(this.#headOf(path, settings), true, {
      message: (bytes) => {
        answer = { type: "bytes", bytes };
      },
      ended: finish,
    });
    const giveUp = (code: string, text: string): void => {
      // observe/responses.ts checks that a response that has begun also ends.
      if (stream.receivedBytes === undefined) connection.cancel(stream);
      finish({ type: "status", code, text });
    };
    const { timeoutMs } = settings;
    const timer =
      timeoutMs === undefined
        ? undefined
        : setTimeout(giveUp, timeoutMs, "DEADLINE_EXCEEDED", `no answer within ${timeoutMs} ms`);
    connection.send(stream, request);
    return { result, cancel: () => giveUp("CANCELLED", "cancelled by the client") };
  }

  override watch(handlers: WatchHandlers, settings: CallSettings = {}): WatchStream {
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
        const reply = this.decoded(wire.path, () => wire.decodeReply(bytes));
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
    const stream: Stream = new Stream(this.#headOf(wire.path, settings), false, {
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

  override close(): void {
    this.#isClosed = true;
    for (const connection of this.#connections) connection.close();
    super.close();
  }

  #connection(): Connection {
    if (this.#shared?.takesStreams !== true) this.#shared = this.#open();
    return this.#shared;
  }

  #open(): Connection {
    const fresh = new Connection(this.#dial(), this.#windowBytes, (problem) => {
      this.malformed ??= `a frame cannot be decoded: ${problem}`;
    });
    this.#connections = [...this.#connections.filter(({ isOpen }) => isOpen), fresh];
    return fresh;
  }

  #dial(): Socket {
    const address = { host: this.#url.hostname, port: Number(this.#url.port) };
    if (this.#certificates === undefined) return connect({ ...address, noDelay: true });
    const { caFile, certFile, keyFile } = this.#certificates;
    const files = { ca: readFileSync(caFile), cert: readFileSync(certFile), key: readFileSync(keyFile) };
    return connectSecurely({ ...address, ...files, ALPNProtocols: ["h2"] }).setNoDelay(true);
  }

  #headOf(path: string, { requireLeader, token }: CallSettings): Uint8Array {
    const isPlain = requireLeader !== true && token === undefined;
    const known = isPlain ? this.#heads.get(path) : undefined;
    if (known !== undefined) return known;
    const head = encodeHeaders([
      [":method", "POST"],
      [":scheme", this.#url.protocol.slice(0, -1)],
      [":path", path],
      [":authority", this.#url.host],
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
