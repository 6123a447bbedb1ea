/*
 * How the sessions of a plan reach the members. The simulator implements it with its own messages, and
 * `client-links.ts` with one client for each member.
 */
import type {
  Credential,
  KeepAliveReply,
  LeaseId,
  Reply,
  Request,
  StreamRequest,
  WatchReply,
} from "../../../core/index.ts";
import type { Operation } from "../../history/history.ts";
import type { OperationResult } from "./member-client.ts";

/** Identifies a caller: its position in the order in which callers were connected. */
export type CallerId = number;

/** A message that reaches a session. */
export type SessionResult =
  | { readonly type: "reply"; readonly callId: number; readonly reply: Reply | KeepAliveReply }
  | (Extract<OperationResult, { type: "status" | "answer" }> & { readonly callId: number })
  /** Refused: the request never reached a member. Lost: it may have taken effect. */
  | { readonly type: "connectionRefused" | "connectionLost"; readonly callId: number }
  | { readonly type: "watchReply"; readonly watch: number; readonly reply: WatchReply }
  | { readonly type: "ended"; readonly watch: number; readonly reason: string };

export interface SessionCaller {
  /** The number of the client in the plan; 0 for the final reads. */
  readonly link: number;
  readonly user: string | undefined;
  /** True for watches and the final reads. */
  readonly isObserver: boolean;
  receive(result: SessionResult): void;
}

/** How a caller presents itself to a member. */
export interface CallOptions {
  /** Position of the member in the plan. */
  readonly member: number;
  readonly credential?: Credential | undefined;
  /** The member refuses the call while it knows no leader. */
  readonly requireLeader: boolean;
}

export type WatchRequest = Exclude<StreamRequest, { type: "leaseKeepAlive" }>;

/** Each method carries out the output of a session with the same name. */
export interface SessionLinks {
  connect(caller: SessionCaller): CallerId;
  call(caller: CallerId, callId: number, request: Request, options: CallOptions): void;
  /** Takes the place of `call` for a store. Returns false, and does nothing, if the member has etcd's API. */
  perform?(caller: CallerId, callId: number, operation: Operation, options: CallOptions): boolean;
  keepAlive(caller: CallerId, callId: number, leaseId: LeaseId, options: CallOptions): void;
  abandon(callId: number, member: number): void;
  openWatch(caller: CallerId, watch: number, request: WatchRequest, options: CallOptions): void;
  requestOnWatch(watch: number, member: number, request: WatchRequest): void;
  drainedWatch(watch: number, member: number, replies: number): void;
  closeWatch(watch: number, member: number): void;
}
