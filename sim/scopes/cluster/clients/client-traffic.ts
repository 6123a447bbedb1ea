/*
 * What travels between callers and members: calls and streams with their state, and the messages in each direction.
 */
import type {
  Credential,
  KeepAliveReply,
  RefusalName,
  Reply,
  Request,
  StreamReply,
  StreamRequest,
} from "../../../../core/index.ts";
import type { CallerId } from "../../../../scenarios/run/clients/session-links.ts";

export type { CallerId };

/** A unary call from its sending to its reply. */
export interface Call {
  readonly caller: CallerId;
  readonly callId: number;
  readonly request: Request;
  readonly credential: Credential | undefined;
  readonly requireLeader: boolean;
  /** Process of the member that got the call, and the id it knows the call by; 0 before the call arrives. */
  processNumber: number;
  requestId: number;
}

/** A stream from its opening to its end. A keep-alive is a stream with one request. */
export interface Stream {
  readonly caller: CallerId;
  /** The number of a watch stream, or the call id of a keep-alive. */
  readonly number: number;
  readonly kind: "watch" | "leaseKeepAlive";
  readonly credential: Credential | undefined;
  readonly requireLeader: boolean;
  /** Process of the member that serves the stream, and the id it knows the stream by; 0 before the stream arrives. */
  processNumber: number;
  streamId: number;
  ended: boolean;
  /** Replies that the caller read and the member was not told of yet. */
  taken: number;
  /** Arrival times of the latest message in each direction: messages of one stream keep their order. */
  toMemberUs: number;
  toCallerUs: number;
}

/** A message that reaches a member. */
export type Arrival =
  | { readonly type: "call"; readonly call: Call }
  | { readonly type: "gone"; readonly call: Call }
  | { readonly type: "open"; readonly stream: Stream; readonly request: StreamRequest }
  | { readonly type: "request"; readonly stream: Stream; readonly request: StreamRequest }
  | { readonly type: "drained"; readonly stream: Stream; readonly replies: number }
  | { readonly type: "close"; readonly stream: Stream };

/** A message that reaches a caller. */
export type Result =
  | {
      readonly type: "reply";
      readonly callId: number;
      readonly reply: Reply | KeepAliveReply;
      /** The member and the process that sent the reply. */
      readonly slot: number;
      readonly processNumber: number;
    }
  /** Refused: the request never reached a member. Lost: it may have taken effect. */
  | { readonly type: "connectionRefused" | "connectionLost"; readonly callId: number }
  | { readonly type: "watchReply"; readonly watch: number; readonly reply: Extract<StreamReply, { type: "watch" }> }
  /** `refusal` is absent when the connection broke, or when the member ended the stream without an error. */
  | { readonly type: "ended"; readonly watch: number; readonly reason: string; readonly refusal?: RefusalName };

export const newStream = (
  stream: Pick<Stream, "caller" | "number" | "kind" | "credential" | "requireLeader">,
): Stream => ({
  caller: stream.caller,
  number: stream.number,
  kind: stream.kind,
  credential: stream.credential,
  requireLeader: stream.requireLeader,
  processNumber: 0,
  streamId: 0,
  ended: false,
  taken: 0,
  toMemberUs: 0,
  toCallerUs: 0,
});
