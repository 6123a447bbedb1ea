/*
 * Connects transports with the core: turns a call (path and request bytes) into an input of the member, and its outputs
 * into response bytes. The transports know nothing about etcd's API. Each call and stream gets a new number in this
 * incarnation.
 */

import {
  type Answer,
  type Credential,
  type Header,
  InflightMap,
  type Input,
  type MemberId,
  memoryOfAnswer,
  type RefusalName,
  type Reply,
  type Request,
  type RequestId,
  refusals,
  requestIdOf,
  rpcCodeNumbers,
  type Sliced,
  type StreamId,
  type StreamReply,
  streamIdOf,
  type WatchReply,
} from "../../../core/index.ts";
import { messageOf } from "../../../core/text.ts";
import { callsByPath, type StreamCall, type UnaryCall } from "../../../core/wire/calls.ts";
import type { CallStatus } from "../../../core/wire/http2/messages.ts";
import { encodeWatchSliced } from "../../../core/wire/large-answers.ts";
import type { ServerFacts } from "../../../core/wire/maintenance.ts";
import { finishInSlices } from "../backend/turn-budget.ts";
import { Fragments } from "./fragments.ts";
import { SendQueue } from "./send-queue.ts";
import { SharedReplies } from "./shared-replies.ts";
import type { UnsentAnswers } from "./unsent-answers.ts";

export type { CallStatus };

/** Receives the result of a unary call. Exactly one method is called, unless the client is gone. */
export interface UnaryAnswer {
  /** @param unsent a transport that cannot send the answer at once counts its memory here */
  answer(bytes: Uint8Array, unsent?: UnsentAnswers): void;
  fail(status: CallStatus): void;
}

/** Receives the messages of a stream. */
export interface StreamAnswers {
  /** `taken` is called when the bytes have left this process's buffers. */
  send(bytes: Uint8Array, taken: () => void): void;
  /** Ends the stream. Without a status: OK. */
  end(status: CallStatus | undefined): void;
}

/** Passes the client's side of a stream to the member. */
export interface OpenStream {
  message(bytes: Uint8Array): void;
  /** The client sends no more messages but still receives. */
  halfClosed(): void;
  /** The client has cancelled the stream or is disconnected. */
  gone(): void;
}

export interface CallOptions {
  /** Metadata `hasleader`. */
  readonly requireLeader: boolean;
  /** Credential of the client, if any. */
  readonly credential?: Credential;
  /** Metadata `client-api-version`, if any. */
  readonly clientApiVersion?: string;
  /** For a watch stream of the member itself. See `WatchCreateRequest`. */
  readonly wantsOneEvent?: boolean;
}

/** Parses an HTTP header with a token, with or without `Bearer`. */
export const credentialOf = (token: string): Credential => ({ type: "token", token: token.replace(/^Bearer /, "") });

export type ClientInput = Extract<
  Input,
  {
    readonly type: "clientRequest" | "clientGone" | "streamOpened" | "streamRequest" | "streamDrained" | "streamClosed";
  }
>;
type WithoutTime<Type> = Type extends unknown ? Omit<Type, "nowMs"> : never;

export interface CallBridgeOptions {
  /** Adds an input for the member. The reply may come before this returns. */
  readonly submit: (input: WithoutTime<ClientInput>) => void;
  readonly facts: ServerFacts;
  readonly unsentAnswers?: UnsentAnswers;
  readonly durations?: {
    noteRequest(request: Request, reply: Reply, seconds: number): void;
    noteWatchReply(reply: WatchReply, seconds: number): void;
  };
  /** Splits larger watch responses if the watch allows it; absent: never. */
  readonly fragmentBytesMax?: number;
  /**
   * Signs a token for a user. Absent with simple tokens, which the core creates. Resolves to undefined if this member
   * cannot sign.
   */
  readonly signToken?: (user: string, authRevision: number, passwordStamp?: number) => Promise<string | undefined>;
  /** Returns the id of a member that is added with these URLs. */
  readonly chooseMemberId: (peerUrls: readonly string[]) => MemberId;
}

type TokenAnswer = Extract<Answer, { readonly type: "authenticate" }>;

interface WaitingCall {
  readonly call: UnaryCall;
  readonly to: UnaryAnswer;
  readonly request: Request;
  readonly startedMs: number;
}

interface Stream {
  readonly call: StreamCall;
  readonly to: StreamAnswers;
  readonly fragments: Fragments;
  readonly queue: SendQueue;
  /** Keep-alive requests without a response. A half-closed stream ends when there are none. */
  unanswered: number;
  readonly wantsOneEvent: boolean;
  halfClosed: boolean;
}

export const statusOf = (refusal: RefusalName): CallStatus => ({
  code: rpcCodeNumbers[refusals[refusal].code],
  text: refusals[refusal].text,
});

export class CallBridge {
  readonly #options: CallBridgeOptions;
  readonly #waiting = new InflightMap<RequestId, WaitingCall>();
  /** Requests of local services, which need no encoding. */
  readonly #asked = new Map<RequestId, (reply: Reply) => void>();
  readonly #streams = new Map<StreamId, Stream>();
  readonly #sharedReplies = new SharedReplies();
  #lastRequest = 0;
  #lastStream = 0;
  #stopped = false;
  /** Sent replies for each stream since the last report to the member. */
  #drained = new Map<StreamId, number>();
  #idle: (() => void) | undefined;

  constructor(options: CallBridgeOptions) {
    this.#options = options;
  }

  // ---- from the transport ----------------------------------------------------------------------------------------

  /**
   * Starts a unary call.
   *
   * @returns a function to call if the client cancels it
   */
  unary(path: string, bytes: Uint8Array, options: CallOptions, to: UnaryAnswer): () => void {
    const call = callsByPath.get(path);
    if (call === undefined || call.kind !== "unary") {
      to.fail(unknownMethod(path));
      return nothing;
    }
    if (this.#stopped) {
      to.fail(statusOf("stopped"));
      return nothing;
    }
    let request: ReturnType<UnaryCall["decodeRequest"]>;
    try {
      request = call.decodeRequest(bytes);
    } catch (error) {
      to.fail(malformed("grpc: error unmarshalling request", error));
      return nothing;
    }
    if (request.type === "memberAdd") {
      request = { ...request, memberId: this.#options.chooseMemberId(request.peerUrls) };
    } else if (request.type === "memberReconfigure") {
      const add = request.add.map((one) => ({ ...one, memberId: this.#options.chooseMemberId(one.peerUrls) }));
      request = { ...request, add };
    }
    this.#lastRequest += 1;
    const requestId = requestIdOf(this.#lastRequest);
    this.#waiting.set(requestId, { call, to, request, startedMs: performance.now() });
    this.#options.submit({ type: "clientRequest", requestId, request, ...options });
    return () => {
      if (!this.#waiting.delete(requestId)) return;
      this.#options.submit({ type: "clientGone", requestId });
      this.#noteIdle();
    };
  }

  /** Passes a request of a local service to the member. Every request ends, at the latest with its timeout. */
  ask(request: Request, options: CallOptions): Promise<Reply> {
    if (this.#stopped) return Promise.resolve(stoppedReply);
    this.#lastRequest += 1;
    const requestId = requestIdOf(this.#lastRequest);
    return new Promise((resolve) => {
      this.#asked.set(requestId, resolve);
      this.#options.submit({ type: "clientRequest", requestId, request, ...options });
    });
  }

  /** Opens a stream. Returns undefined if it was refused. */
  open(path: string, options: CallOptions, to: StreamAnswers): OpenStream | undefined {
    const call = callsByPath.get(path);
    if (call === undefined || call.kind !== "stream") {
      to.end(unknownMethod(path));
      return undefined;
    }
    if (this.#stopped) {
      to.end(statusOf("stopped"));
      return undefined;
    }
    this.#lastStream += 1;
    const streamId = streamIdOf(this.#lastStream);
    const fragments = new Fragments(this.#options.fragmentBytesMax ?? Number.MAX_SAFE_INTEGER);
    const queue = new SendQueue((error) => {
      this.#close(streamId);
      to.end(tooLarge(error));
    });
    const { wantsOneEvent = false } = options;
    this.#streams.set(streamId, { call, to, fragments, queue, wantsOneEvent, unanswered: 0, halfClosed: false });
    this.#options.submit({
      type: "streamOpened",
      streamId,
      kind: call.stream,
      ...options,
    });
    return {
      message: (bytes) => this.#message(streamId, bytes),
      halfClosed: () => this.#halfClose(streamId),
      gone: () => this.#close(streamId),
    };
  }

  #message(streamId: StreamId, bytes: Uint8Array): void {
    const stream = this.#streams.get(streamId);
    if (stream === undefined) return;
    let request: ReturnType<StreamCall["decodeRequest"]>;
    try {
      request = stream.call.decodeRequest(bytes);
    } catch (error) {
      this.#close(streamId);
      stream.to.end(malformed("grpc: failed to unmarshal the received message", error));
      return;
    }
    if (request === undefined) return;
    if (request.type === "leaseKeepAlive") stream.unanswered += 1;
    else stream.fragments.requested(request);
    if (stream.wantsOneEvent && request.type === "watchCreate") request = { ...request, wantsOneEvent: true };
    this.#options.submit({ type: "streamRequest", streamId, request });
  }

  /** A watch continues after the client has closed its side. A keep-alive stream ends with its last response. */
  #halfClose(streamId: StreamId): void {
    const stream = this.#streams.get(streamId);
    if (stream === undefined) return;
    stream.halfClosed = true;
    this.#endWhenAnswered(streamId, stream);
  }

  #endWhenAnswered(streamId: StreamId, stream: Stream): void {
    if (stream.call.stream !== "leaseKeepAlive" || !stream.halfClosed || stream.unanswered > 0) return;
    this.#close(streamId);
    stream.to.end(undefined);
  }

  #close(streamId: StreamId): void {
    this.#streams.get(streamId)?.queue.clear();
    if (!this.#streams.delete(streamId)) return;
    this.#options.submit({ type: "streamClosed", streamId });
  }

  // ---- from the member -------------------------------------------------------------------------------------------

  reply(requestId: RequestId, reply: Reply): void {
    const waiting = this.#waiting.get(requestId);
    if (waiting === undefined) {
      // Either a local service has asked, or the client has cancelled the call.
      this.#asked.get(requestId)?.(reply);
      this.#asked.delete(requestId);
      return;
    }
    this.#options.durations?.noteRequest(waiting.request, reply, secondsSince(waiting.startedMs));
    const sliced = reply.ok ? waiting.call.encodeSliced(reply.header, reply.answer) : undefined;
    if (reply.ok && sliced !== undefined) {
      this.#answerInSlices(requestId, waiting, sliced, memoryOfAnswer(reply.answer));
      return;
    }
    this.#waiting.delete(requestId);
    const { signToken, facts, unsentAnswers } = this.#options;
    if (reply.ok && reply.answer.type === "authenticate" && signToken !== undefined) {
      const { user, authRevision, passwordStamp } = reply.answer;
      const { header, answer } = reply;
      signToken(user, authRevision, passwordStamp)
        .then((token) => this.#answerSigned(waiting, header, answer, token))
        .catch((error: unknown) => {
          const text = messageOf(error);
          waiting.to.fail({ code: rpcCodeNumbers.UNKNOWN, text });
        });
    } else if (reply.ok) waiting.to.answer(waiting.call.encodeAnswer(reply.header, reply.answer, facts), unsentAnswers);
    else waiting.to.fail(statusOf(reply.refusal));
    this.#noteIdle();
  }

  /** The call counts as waiting until its answer is encoded. Nothing more is encoded once its client has gone. */
  #answerInSlices(requestId: RequestId, waiting: WaitingCall, work: Sliced<Uint8Array>, heldBytes: number): void {
    const { unsentAnswers } = this.#options;
    const held = unsentAnswers?.hold(heldBytes);
    const isWanted = (): boolean => this.#waiting.get(requestId) === waiting;
    const answer = (bytes: Uint8Array | undefined): void => {
      if (!isWanted()) return;
      this.#waiting.delete(requestId);
      if (bytes !== undefined) waiting.to.answer(bytes, unsentAnswers);
      this.#noteIdle();
    };
    const fail = (error: unknown): void => {
      if (!this.#waiting.delete(requestId)) return;
      waiting.to.fail(tooLarge(error));
      this.#noteIdle();
    };
    finishInSlices(work, isWanted).finally(held?.release).then(answer).catch(fail);
  }

  #answerSigned({ call, to }: WaitingCall, header: Header, answer: TokenAnswer, token: string | undefined): void {
    if (token === undefined) to.fail(statusOf("authVerifyOnly"));
    else to.answer(call.encodeAnswer(header, { ...answer, token }, this.#options.facts));
  }

  streamReply(streamId: StreamId, reply: StreamReply): void {
    const stream = this.#streams.get(streamId);
    if (stream === undefined) return;
    if (reply.type === "watch") {
      const pieces = stream.fragments.split(reply);
      const last = pieces.length - 1;
      for (let position = 0; position <= last; position++) {
        // The member counts replies, not fragments.
        const taken = position === last ? () => this.#noteDrained(streamId) : nothing;
        this.#sendWatchReply(stream, pieces[position] ?? reply, taken);
      }
      return;
    }
    stream.to.send(stream.call.encodeReply(reply), () => this.#noteDrained(streamId));
    stream.unanswered -= 1;
    // Deferred: the member's outputs are still being carried out.
    if (stream.halfClosed) setImmediate(() => this.#endWhenAnswered(streamId, stream));
  }

  #sendWatchReply({ call, to, queue }: Stream, reply: WatchReply, taken: () => void): void {
    const startedMs = performance.now();
    const send = (bytes: Uint8Array): void => {
      to.send(bytes, taken);
      this.#options.durations?.noteWatchReply(reply, secondsSince(startedMs));
    };
    const sliced = encodeWatchSliced(reply);
    if (sliced !== undefined) queue.addSliced(sliced, send);
    else queue.add(() => send(this.#sharedReplies.bytesOf(reply, call.encodeReply)));
  }

  streamEnded(streamId: StreamId, refusal: RefusalName | undefined): void {
    const stream = this.#streams.get(streamId);
    if (stream === undefined) return;
    this.#streams.delete(streamId);
    // The client continues a watch after the last event that it has received.
    stream.queue.clear();
    stream.to.end(refusal === undefined ? undefined : statusOf(refusal));
  }

  /** Reports all replies of one event loop turn together. */
  #noteDrained(streamId: StreamId): void {
    if (!this.#streams.has(streamId)) return;
    if (this.#drained.size === 0) setImmediate(() => this.#reportDrained());
    this.#drained.set(streamId, (this.#drained.get(streamId) ?? 0) + 1);
  }

  #reportDrained(): void {
    const drained = this.#drained;
    this.#drained = new Map();
    for (const [streamId, replies] of drained) {
      if (this.#streams.has(streamId)) this.#options.submit({ type: "streamDrained", streamId, replies });
    }
  }

  // ---- shutdown --------------------------------------------------------------------------------------------------

  /** Refuses new calls, ends all streams, and resolves when all calls in progress are answered. */
  async drain(): Promise<void> {
    this.#stopped = true;
    for (const [streamId, stream] of [...this.#streams]) {
      this.#close(streamId);
      stream.to.end(statusOf("stopped"));
    }
    if (this.#waiting.size === 0) return;
    await new Promise<void>((resolve) => {
      this.#idle = resolve;
    });
  }

  /** Refuses all calls in progress, because the member stops. */
  abandon(): void {
    this.#stopped = true;
    for (const { to } of this.#waiting.values()) to.fail(statusOf("stopped"));
    this.#waiting.clear();
    for (const resolve of this.#asked.values()) resolve(stoppedReply);
    this.#asked.clear();
    for (const { to, queue } of this.#streams.values()) {
      queue.clear();
      to.end(statusOf("stopped"));
    }
    this.#streams.clear();
    this.#noteIdle();
  }

  #noteIdle(): void {
    if (this.#waiting.size === 0) this.#idle?.();
  }
}

const stoppedReply: Reply = { ok: false, refusal: "stopped" };
const secondsSince = (startedMs: number): number => (performance.now() - startedMs) / 1_000;
const nothing = (): void => {};

/** Encoding fails when the response is larger than any buffer can be. */
const tooLarge = (error: unknown): CallStatus => ({
  code: rpcCodeNumbers.RESOURCE_EXHAUSTED,
  text: `grpc: the response cannot be encoded: ${messageOf(error)}`,
});

function unknownMethod(path: string): CallStatus {
  const [, service = "", method = ""] = path.split("/");
  return { code: rpcCodeNumbers.UNIMPLEMENTED, text: `unknown method ${method} for service ${service}` };
}

/** gRPC uses different texts for calls and streams. The decoder's message follows. */
const malformed = (what: string, error: unknown): CallStatus => ({
  code: rpcCodeNumbers.INTERNAL,
  text: `${what}: ${messageOf(error)}`,
});
