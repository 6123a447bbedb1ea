/*
 * A gRPC client of one member of any etcd cluster: unary calls, watch streams and lease keep-alives. It takes requests
 * of `core` and returns its answers; `core/wire` encodes them. It never retries, because a history must show each
 * attempt. Each client has one channel.
 */

import { fromBinary } from "@bufbuild/protobuf";
import {
  type CallOptions,
  type ChannelCredentials,
  Client,
  type ClientDuplexStream,
  type ClientReadableStream,
  type ClientUnaryCall,
  credentials,
  Metadata,
  type ServiceError,
  status as statusNumbers,
} from "@grpc/grpc-js";
import type { Answer, Header, LeaseId, Request } from "../../core/index.ts";
import { streamCalls, unaryCalls } from "../../core/wire/calls.ts";
import { StatusResponseSchema } from "../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import {
  type BytesResult,
  type CallFailure,
  type CallMetadata,
  type CallResult,
  decoded,
  type KeepAliveResult,
  type WatchHandlers,
  type WatchStream,
} from "../../scenarios/run/clients/member-client.ts";
import { Channel } from "./channel.ts";

export type { BytesResult, CallFailure, CallResult, KeepAliveResult, WatchHandlers, WatchStream };

/** A call in progress. After `cancel` its result has no meaning. */
export interface Pending<Result> {
  readonly result: Promise<Result>;
  cancel(): void;
}

export type Answered<Of extends Request> = Extract<Answer, { type: Of["type"] }> & { readonly header: Header };

export interface CallSettings extends CallMetadata {
  /** Absent: no time limit. */
  readonly timeoutMs?: number;
}

export interface ClientOptions {
  /** host:port, or unix:path. */
  readonly endpoint: string;
  /** Absent: plain TCP. */
  readonly credentials?: ChannelCredentials;
  /** Interval of pings on an idle connection; at least 10 s. Absent: no pings. */
  readonly keepaliveMs?: number | undefined;
  readonly keepaliveTimeoutMs?: number | undefined;
  /** Absent: no limit. */
  readonly answerBytesMax?: number | undefined;
}

/** Reconnect quickly: a drill measures when a member is available again. */
const channelOptions = {
  "grpc.initial_reconnect_backoff_ms": 50,
  "grpc.min_reconnect_backoff_ms": 50,
  "grpc.max_reconnect_backoff_ms": 250,
  "grpc.enable_retries": 0,
  "grpc.enable_channelz": 0,
  "grpc.use_local_subchannel_pool": 1,
  "grpc.max_send_message_length": -1,
};

/** As in Go, `https_proxy` does not apply to these endpoints. The library would use it for all. */
const loopback = /^(?:\w+:\/*)?(?:localhost|127(?:\.\d+){3}|\[::1\])(?::\d+)?$/;

/** Servers close connections that send pings more often. Go's client has the same minimum. */
const keepaliveLeastMs = 10_000;

const identity = (bytes: Buffer): Buffer => bytes;

export class EtcdClient {
  /** What was wrong with the first response that could not be decoded. Its call has failed with INTERNAL. */
  malformed: string | undefined;
  readonly #channel: Channel;

  constructor(options: ClientOptions) {
    const settings = {
      ...channelOptions,
      ...(loopback.test(options.endpoint) && { "grpc.enable_http_proxy": 0 }),
      ...(options.keepaliveMs === undefined
        ? {}
        : { "grpc.keepalive_time_ms": Math.max(options.keepaliveMs, keepaliveLeastMs) }),
      ...(options.keepaliveTimeoutMs === undefined ? {} : { "grpc.keepalive_timeout_ms": options.keepaliveTimeoutMs }),
      "grpc.max_receive_message_length": options.answerBytesMax ?? -1,
    };
    this.#channel = new Channel(
      () => new Client(options.endpoint, options.credentials ?? credentials.createInsecure(), settings),
    );
  }

  /** Call it only before `close`. */
  get isConnected(): boolean {
    return this.#channel.isConnected;
  }

  /** Sends one unary call. The result never rejects. */
  call(request: Request, settings: CallSettings = {}): Pending<CallResult> {
    const wire = unaryCalls[request.type];
    const { result, cancel } = this.callBytes(wire.path, wire.encodeRequest(request), settings);
    return {
      result: result.then((answered) =>
        answered.type === "bytes"
          ? this.decoded(
              wire.path,
              (): CallResult => ({ type: "reply", reply: { ok: true, ...wire.decodeAnswer(answered.bytes) } }),
            )
          : answered,
      ),
      cancel,
    };
  }

  /** As `call`, for a caller that needs no reason. Returns undefined if the call fails. */
  async ask<Of extends Request>(request: Of, settings: CallSettings): Promise<Answered<Of> | undefined> {
    return answerTo(request, await this.call(request, settings).result);
  }

  /** The version in the member's status. Undefined if the call fails, or the status has none. */
  async version(settings: CallSettings): Promise<string | undefined> {
    const { path } = unaryCalls.status;
    const result = await this.callBytes(path, new Uint8Array(), settings).result;
    const version =
      result.type === "bytes" && this.decoded(path, () => fromBinary(StatusResponseSchema, result.bytes).version);
    return typeof version === "string" && version !== "" ? version : undefined;
  }

  /** Sends one unary call as encoded bytes, for fields that `core` does not decode. The result never rejects. */
  callBytes(path: string, request: Uint8Array, settings: CallSettings = {}): Pending<BytesResult> {
    let pending: ClientUnaryCall | undefined;
    const result = new Promise<BytesResult>((resolve) => {
      pending = this.#channel.start((client) =>
        client.makeUnaryRequest(
          path,
          identity,
          identity,
          Buffer.from(request),
          metadataOf(settings),
          callOptionsOf(settings),
          (error, bytes) => {
            if (error !== null) resolve(failureOf(error));
            else resolve(bytes === undefined ? { type: "connectionLost" } : { type: "bytes", bytes });
          },
        ),
      );
    });
    return { result, cancel: () => pending?.cancel() };
  }

  /**
   * Opens a keep-alive stream, sends one request, takes the first reply and closes the stream. The result never
   * rejects.
   */
  keepAlive(leaseId: LeaseId, settings: CallSettings = {}): Pending<KeepAliveResult> {
    const wire = streamCalls.leaseKeepAlive;
    const stream = this.open(wire.path, settings);
    const result = new Promise<KeepAliveResult>((resolve) => {
      stream.on("data", (bytes: Buffer) => {
        const reply = this.decoded(wire.path, () => wire.decodeReply(bytes));
        if (reply.type === "leaseKeepAlive") resolve({ type: "reply", reply });
        else if (reply.type === "status") resolve(reply);
        stream.end();
        stream.cancel();
      });
      stream.on("error", (error: ServiceError) => resolve(failureOf(error)));
      stream.on("end", () => resolve({ type: "connectionLost" }));
    });
    stream.write(Buffer.from(wire.encodeRequest({ type: "leaseKeepAlive", leaseId })));
    return { result, cancel: () => stream.cancel() };
  }

  /** Opens a watch stream without a watch. */
  watch(handlers: WatchHandlers, settings: CallSettings = {}): WatchStream {
    const wire = streamCalls.watch;
    const stream = this.open(wire.path, settings);
    let open = true;
    const end = (reason: string) => {
      if (!open) return;
      open = false;
      handlers.ended(reason);
    };
    stream.on("data", (bytes: Buffer) => {
      if (!open) return;
      stream.pause();
      const reply = this.decoded(wire.path, () => wire.decodeReply(bytes));
      if (reply.type === "watch") handlers.reply(reply);
      else if (reply.type === "status") {
        end(`${reply.code}: ${reply.text}`);
        stream.cancel();
      }
    });
    stream.on("error", (error: ServiceError) => end(`${statusNumbers[error.code]}: ${error.details}`));
    stream.on("end", () => end("ended by the member"));
    return {
      request: (request) => void stream.write(Buffer.from(wire.encodeRequest(request))),
      taken: () => void stream.resume(),
      close: () => {
        open = false;
        stream.end();
        stream.cancel();
      },
    };
  }

  /** Opens a bidirectional stream of encoded messages. */
  open(path: string, settings: CallSettings = {}): ClientDuplexStream<Buffer, Buffer> {
    return this.#channel.start((client) =>
      client.makeBidiStreamRequest(path, identity, identity, metadataOf(settings), callOptionsOf(settings)),
    );
  }

  /** Sends one request and returns the stream of encoded answers. */
  serverStream(path: string, request: Uint8Array, settings: CallSettings = {}): ClientReadableStream<Buffer> {
    return this.#channel.start((client) =>
      client.makeServerStreamRequest(
        path,
        identity,
        identity,
        Buffer.from(request),
        metadataOf(settings),
        callOptionsOf(settings),
      ),
    );
  }

  /** Whether the client is connected, or connects within the time. */
  isReachable(timeoutMs: number): Promise<boolean> {
    return this.#channel.isReachable(timeoutMs);
  }

  close(): void {
    this.#channel.close();
  }

  /** Returns the result of `decode`, or the status that a gRPC library gives to a response that it cannot decode. */
  decoded<Result>(path: string, decode: () => Result): Result | Extract<CallResult, { type: "status" }> {
    return decoded(path, decode, (problem) => {
      this.malformed ??= problem;
    });
  }
}

/** Returns undefined if the call has failed. */
export function answerTo<Of extends Request>(request: Of, result: CallResult): Answered<Of> | undefined {
  if (result.type !== "reply" || !answers(result.reply.answer, request)) return undefined;
  return { ...result.reply.answer, header: result.reply.header };
}

const answers = <Of extends Request>(answer: Answer, request: Of): answer is Extract<Answer, { type: Of["type"] }> =>
  answer.type === request.type;

function metadataOf(settings: CallSettings): Metadata {
  const metadata = new Metadata();
  if (settings.requireLeader === true) metadata.set("hasleader", "true");
  if (settings.token !== undefined) metadata.set("token", settings.token);
  return metadata;
}

function callOptionsOf(settings: CallSettings): CallOptions {
  return settings.timeoutMs === undefined ? {} : { deadline: Date.now() + settings.timeoutMs };
}

/**
 * Both the server and the channel report UNAVAILABLE; only the text tells them apart. If the channel never connected,
 * it uses a fixed text. Refusals of the server begin with the name of an etcd package.
 */
export function failureOf(error: ServiceError): CallFailure {
  const text = error.details;
  if (error.code === statusNumbers.UNAVAILABLE && !/^(etcdserver|raft|lease|mvcc|auth)\b/.test(text)) {
    // A server refuses a stream only before it has processed any of it (RFC 9113 §8.7).
    if (text === "Stream refused by server") return { type: "connectionRefused" };
    const reason = /^No connection established\. Last error: (.*?)(?: \(\d[^)]*Z\))?\. Resolution note:/s.exec(
      text,
    )?.[1];
    if (!/^(No connection established|Name resolution failed)/.test(text)) return { type: "connectionLost" };
    const isClosed = reason === undefined || reason.includes("ECONNREFUSED");
    return { type: "connectionRefused", ...(isClosed ? {} : { reason }) };
  }
  return { type: "status", code: statusNumbers[error.code] ?? String(error.code), text };
}
