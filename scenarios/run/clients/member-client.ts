/*
 * The client of one member, as the sessions of a plan need it. It never retries, because a history must show each
 * attempt.
 */
import type {
  Answer,
  Header,
  KeepAliveReply,
  LeaseId,
  Request,
  StreamRequest,
  WatchReply,
} from "../../../core/index.ts";
import { messageOf } from "../../../core/text.ts";
import type { Operation, OperationAnswer } from "../../history/history.ts";

/** The result of a call: the inputs of a session, without time and call id. */
export type CallResult =
  | { readonly type: "reply"; readonly reply: { readonly ok: true; readonly header: Header; readonly answer: Answer } }
  /**
   * The server's status: name of the gRPC code and complete message. `isNotDone`: the client knows that the call had no
   * effect, although the status is none of etcd's refusals.
   */
  | { readonly type: "status"; readonly code: string; readonly text: string; readonly isNotDone?: true }
  /** The request was not sent. `reason`: why there is no connection, unless the port is closed. */
  | { readonly type: "connectionRefused"; readonly reason?: string }
  /** The request may have been sent, and may have taken effect. */
  | { readonly type: "connectionLost" };
export type CallFailure = Exclude<CallResult, { readonly type: "reply" }>;
export type KeepAliveResult = { readonly type: "reply"; readonly reply: KeepAliveReply } | CallFailure;
export type OperationResult = { readonly type: "answer"; readonly answer: OperationAnswer } | CallFailure;
export type BytesResult = { readonly type: "bytes"; readonly bytes: Uint8Array } | CallFailure;

/** Metadata of a call. */
export interface CallMetadata {
  /** Fail immediately if the member knows no leader. */
  readonly requireLeader?: boolean;
  /** The token that Authenticate returned. */
  readonly token?: string | undefined;
}

export interface WatchHandlers {
  /** Called while a long reply arrives, if the client can tell. */
  readonly receiving?: () => void;
  /** Receives one reply at a time: the next one follows after `taken`. */
  readonly reply: (reply: WatchReply) => void;
  /** Called once when the stream ends for any reason, except after `close`. */
  readonly ended: (reason: string) => void;
}
export interface WatchStream {
  request(request: Exclude<StreamRequest, { type: "leaseKeepAlive" }>): void;
  /** The last reply was processed: deliver the next one. */
  taken(): void;
  close(): void;
}

/** Gives a call up. A result that still arrives has no meaning. */
export type Cancel = () => void;

/** No method calls its handlers before it returns. */
export interface MemberClient {
  /** Only for a store that lacks etcd's API. It then gets all calls of a plan. */
  perform?(operation: Operation, done: (result: OperationResult) => void): Cancel;
  call(request: Request, metadata: CallMetadata, done: (result: CallResult) => void): Cancel;
  /** Opens a keep-alive stream, sends one request, takes the first reply and closes the stream. */
  keepAlive(leaseId: LeaseId, metadata: CallMetadata, done: (result: KeepAliveResult) => void): Cancel;
  /** Opens a watch stream without a watch. */
  watch(handlers: WatchHandlers, metadata?: CallMetadata): WatchStream;
}

/** Returns the result of `decode`, or the status that a gRPC library gives to a response that it cannot decode. */
export function decoded<Result>(
  path: string,
  decode: () => Result,
  onMalformed: (problem: string) => void,
): Result | Extract<CallResult, { type: "status" }> {
  try {
    return decode();
  } catch (error) {
    const text = `the response to ${path} cannot be decoded: ${messageOf(error)}`;
    onMalformed(text);
    return { type: "status", code: "INTERNAL", text };
  }
}
