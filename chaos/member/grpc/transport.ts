/*
 * The HTTP/2 server: accepts connections and passes gRPC calls on as bytes. `call.ts` serves one call, `connection.ts`
 * implements HTTP/2. Requests that are not gRPC go to the handlers of HTTP/1.1.
 */
import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";
import { rpcCodeNumbers } from "../../../core/index.ts";
import { errorCodes } from "../../../core/wire/http2/frames.ts";
import { unsupportedHead } from "../../../core/wire/http2/grpc-headers.ts";
import type { HeaderMap } from "../../../core/wire/http2/hpack.ts";
import { type CallStatus, statusOf } from "../calls/call-bridge.ts";
import { CallRouter, type CallTarget } from "../calls/call-router.ts";
import { serviceDefinitions } from "../calls/service-definitions.ts";
import { commonNameOf } from "../ports/certificate-rules.ts";
import { http2Preface, type Protocol } from "../ports/port.ts";
import { refuse, serveStream, serveUnary } from "./call.ts";
import { Connection } from "./connection.ts";
import { healthService } from "./health-service.ts";
import { type CallHead, headOf } from "./metadata.ts";
import { ResourceQuota } from "./resource-quota.ts";
import { pingMs, pingSilent } from "./silent-connections.ts";
import type { Stream } from "./stream.ts";

export interface GrpcLimits {
  readonly requestBytesMax: number;
  readonly concurrentCallsMax: number;
  /** 0: no pings. */
  readonly keepaliveIntervalMs: number;
  readonly keepaliveTimeoutMs: number;
  /** Minimum interval between pings of a client with open calls. */
  readonly keepaliveLeastMs: number;
  /** The common name of a client certificate is the user of calls without a token. */
  readonly certificateUsers: boolean;
}

/** etcd's allowance for the rest of a message around the largest request. */
export const grpcOverheadBytes = 512 * 1024;

/** Flow control windows of one call and of all calls of a connection. */
const windowBytes = { stream: 1024 * 1024, connection: 4 * 1024 * 1024 } as const;
/** Limit for the headers of a call, as in grpc-go. They count as memory that is kept for the client. */
const headerBytesMax = 16 * 1024 * 1024;

/** A request that is not a gRPC call. */
export interface HttpRequest {
  readonly stream: Stream;
  readonly headers: HeaderMap;
  readonly socket: Socket;
}

/** What a port serves over HTTP/2. */
export interface Http2Services {
  readonly calls: boolean;
  /** Serves all other requests; undefined: they get status 415. */
  readonly http: ((request: HttpRequest) => void) | undefined;
}

const callsOnly: Http2Services = { calls: true, http: undefined };

type CallKind = "unary" | "singleRequest" | "stream";

export class GrpcTransport implements Protocol {
  readonly preface = http2Preface;
  readonly #target: CallTarget;
  readonly #limits: GrpcLimits;
  readonly #connections = new Set<Connection>();
  readonly #kinds = callKinds();
  readonly #resourceQuota = new ResourceQuota();
  readonly #pingTimer = setInterval(() => pingSilent(this.#connections, performance.now()), pingMs).unref();
  #isStopping = false;
  #onEmpty: (() => void) | undefined;

  /** @param refusal reason why health calls are refused at the moment */
  constructor(target: CallTarget, limits: GrpcLimits, refusal: () => CallStatus | undefined = () => undefined) {
    this.#target = new CallRouter(target, healthService(refusal));
    this.#limits = limits;
  }

  accept(socket: Socket, services = callsOnly): void {
    if (this.#isStopping) {
      socket.destroy();
      return;
    }
    const names = this.#limits.certificateUsers && socket instanceof TLSSocket;
    const user = names ? commonNameOf(socket.getPeerCertificate()) : "";
    this.#begin(socket, user === "" ? undefined : user, services);
  }

  /** Returns the protocol of a port that also serves other requests than calls. */
  protocolWith(services: Http2Services): Protocol {
    return { preface: http2Preface, accept: (socket) => this.accept(socket, services) };
  }

  /** Sends all clients to other members. Resolves when their last calls have arrived, or after `graceMs`. */
  async announceStop(graceMs: number): Promise<void> {
    this.#isStopping = true;
    const arrived = [...this.#connections].map((each) => new Promise<void>((done) => each.announceClose(done)));
    await Promise.race([Promise.all(arrived), new Promise((late) => setTimeout(late, graceMs).unref())]);
  }

  /** Accepts no more calls, waits up to `graceMs` for open calls, then closes all connections. */
  async stop(graceMs: number): Promise<void> {
    clearInterval(this.#pingTimer);
    const allClosed = new Promise<void>((resolve) => {
      this.#onEmpty = resolve;
    });
    for (const connection of this.#connections) connection.close();
    if (this.#connections.size === 0) return;
    let timer: NodeJS.Timeout | undefined;
    const late = new Promise<void>((resolve) => {
      timer = setTimeout(resolve, graceMs);
    });
    await Promise.race([allClosed, late]);
    clearTimeout(timer);
    for (const connection of this.#connections) connection.destroy();
  }

  /** @param user name in the client certificate */
  #begin(socket: Socket, user: string | undefined, services: Http2Services): void {
    let stopPings = (): void => {};
    // Clients send the same headers in call after call.
    let known: { readonly headers: HeaderMap; readonly head: CallHead | CallStatus } | undefined;
    const connection = new Connection(socket, {
      streamsMax: this.#limits.concurrentCallsMax,
      windowBytes,
      headerListBytesMax: headerBytesMax,
      pingLeastMs: this.#limits.keepaliveLeastMs,
      resourceQuota: this.#resourceQuota,
      onStream: (stream, headers) => {
        const isCall = services.calls && headers["content-type"]?.startsWith("application/grpc") === true;
        if (!isCall) {
          if (services.http === undefined) stream.respond(unsupportedHead, true);
          else if (stream.holdsTooMuch) stream.reset(errorCodes.refusedStream);
          else services.http({ stream, headers, socket });
          return;
        }
        let head = known?.headers === headers ? known.head : undefined;
        if (head === undefined) {
          head = headOf(headers, user);
          // Large headers must not stay in memory after their call.
          known = stream.hasLargeHeaders ? undefined : { headers, head };
        }
        this.#serve(stream, headers, head);
      },
      onClose: () => {
        stopPings();
        this.#connections.delete(connection);
        if (this.#connections.size === 0) this.#onEmpty?.();
      },
    });
    this.#connections.add(connection);
    stopPings = this.#keepAlive(connection);
  }

  /** Closes the connection if the client does not answer pings. */
  #keepAlive(connection: Connection): () => void {
    const { keepaliveIntervalMs, keepaliveTimeoutMs } = this.#limits;
    if (keepaliveIntervalMs <= 0) return () => {};
    let timer: NodeJS.Timeout | undefined;
    const rest = (): void => {
      timer = setTimeout(ping, Math.min(keepaliveIntervalMs, 2 ** 31 - 1)).unref();
    };
    const ping = (): void => {
      timer = setTimeout(() => connection.destroy(), keepaliveTimeoutMs).unref();
      connection.ping(() => {
        clearTimeout(timer);
        rest();
      });
    };
    rest();
    return () => clearTimeout(timer);
  }

  #serve(stream: Stream, headers: HeaderMap, head: CallHead | CallStatus): void {
    const path = headers[":path"] ?? "";
    const kind = this.#kinds.get(path);
    if (kind === undefined) {
      refuse(stream, unknownPath(path));
      return;
    }
    if ("code" in head) {
      refuse(stream, head);
      return;
    }
    if (stream.holdsTooMuch) {
      refuse(stream, statusOf("tooManyRequests"));
      return;
    }
    const { requestBytesMax } = this.#limits;
    const call = { target: this.#target, path, head, stream, messageBytesMax: requestBytesMax + grpcOverheadBytes };
    if (kind === "unary") serveUnary(call);
    else serveStream(call, kind === "singleRequest");
  }
}

/**
 * Returns the kind of every method in etcd's API. Methods without an implementation are included, so that the router
 * reports them as unknown.
 */
function callKinds(): ReadonlyMap<string, CallKind> {
  const kinds = new Map<string, CallKind>();
  for (const { path, kind } of [...serviceDefinitions.values()].flat()) {
    kinds.set(path, kind === "unary" ? "unary" : kind === "server_streaming" ? "singleRequest" : "stream");
  }
  kinds.set("/grpc.health.v1.Health/Check", "unary");
  kinds.set("/grpc.health.v1.Health/List", "unary");
  kinds.set("/grpc.health.v1.Health/Watch", "singleRequest");
  return kinds;
}

function unknownPath(path: string): CallStatus {
  const [, service = "", method = ""] = path.split("/");
  const text = serviceDefinitions.has(service)
    ? `unknown method ${method} for service ${service}`
    : `unknown service ${service}`;
  return { code: rpcCodeNumbers.UNIMPLEMENTED, text };
}
