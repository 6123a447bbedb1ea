/*
 * Sends one call and interprets its result. A call is "failed" only if it certainly had no effect; in all other cases
 * its outcome is "unknown".
 */

import {
  type Credential,
  type KeepAliveReply,
  type LeaseId,
  leaseIdOf,
  type Refusal,
  type Reply,
  refusals,
  unreachable,
} from "../../../core/index.ts";
import { connectionLost, connectionRefused, statusErrorOf } from "../../history/call-errors.ts";
import type { Operation, OperationAnswer, ReturnEvent } from "../../history/history.ts";
import { unreported } from "../../history/operations.ts";
import { isOfStore, type StoreRequest } from "../../workloads/index.ts";
import { answerOf, refusalOfStatus, type UnaryOperation } from "./convert.ts";
import type { HistoryKeyValues } from "./history-key-values.ts";

export type ClientInput =
  /** The time of a `wakeAt` has come. The first one starts the session. */
  | { readonly type: "wake"; readonly nowMs: number }
  /** The member's reply, successful or refused. */
  | { readonly type: "reply"; readonly nowMs: number; readonly callId: number; readonly reply: Reply | KeepAliveReply }
  /** The answer of a store that lacks etcd's API. */
  | { readonly type: "answer"; readonly nowMs: number; readonly callId: number; readonly answer: OperationAnswer }
  /** An error status of a real server: the name of the gRPC code (`UNAVAILABLE`) and the complete message. */
  | {
      readonly type: "status";
      readonly nowMs: number;
      readonly callId: number;
      readonly code: string;
      readonly text: string;
      readonly isNotDone?: true;
    }
  /** No connection could be made, so the request was not sent. */
  | { readonly type: "connectionRefused"; readonly nowMs: number; readonly callId: number }
  /** The connection ended after the request may have been sent. */
  | { readonly type: "connectionLost"; readonly nowMs: number; readonly callId: number }
  /** Make no more calls. The call in flight may still return or time out. */
  | { readonly type: "stop"; readonly nowMs: number };

export type ClientOutput =
  /** Send this unary call. `member` is a position in the plan's members. The call is already in the history. */
  | {
      readonly type: "call";
      readonly callId: number;
      readonly member: number;
      readonly operation: UnaryOperation | StoreRequest;
      readonly credential: Credential | undefined;
    }
  /** Open a keep-alive stream, send this request, pass its first reply to the session and close the stream. */
  | {
      readonly type: "keepAlive";
      readonly callId: number;
      readonly member: number;
      readonly leaseId: LeaseId;
      readonly credential: Credential | undefined;
    }
  /** The call has timed out: cancel it and discard a late reply. */
  | { readonly type: "abandon"; readonly callId: number; readonly member: number }
  | { readonly type: "wakeAt"; readonly atMs: number };

/** The possible results of a call. */
export type CallResult = Extract<ClientInput, { callId: number }>;

/** How a call ended for its client. */
export type Outcome =
  | { readonly kind: "ok"; readonly revision: number; readonly raftTerm: number; readonly answer: OperationAnswer }
  /** `moveOn`: this member could not serve the call, but another one might. */
  | { readonly kind: "failed" | "unknown"; readonly error: string; readonly moveOn: boolean };

export function callOutputOf(call: {
  readonly callId: number;
  readonly member: number;
  readonly operation: Operation;
  /** How the client authenticates; undefined: not at all. */
  readonly credential?: Credential | undefined;
}): ClientOutput {
  const { callId, member, operation, credential } = call;
  return operation.op === "leaseKeepAlive"
    ? { type: "keepAlive", callId, member, leaseId: leaseIdOf(BigInt(operation.lease)), credential }
    : { type: "call", callId, member, operation, credential };
}

/** Returns the certificate of a user, or undefined if there is no user. */
export const certificateOf = (user: string | undefined): Credential | undefined =>
  user === undefined ? undefined : { type: "certificate", user };

export function outcomeOf(operation: Operation, result: CallResult, keyValues: HistoryKeyValues): Outcome {
  switch (result.type) {
    case "reply":
      return outcomeOfReply(operation, result.reply, keyValues);
    case "answer":
      return { kind: "ok", revision: unreported, raftTerm: 0, answer: result.answer };
    case "status": {
      const refusal = refusalOfStatus(result.code, result.text);
      if (refusal !== undefined) return outcomeOfRefusal(refusal);
      const kind = result.isNotDone === true ? "failed" : "unknown";
      return { kind, error: statusErrorOf(result.code, result.text), moveOn: true };
    }
    case "connectionRefused":
      return { kind: "failed", error: connectionRefused, moveOn: true };
    case "connectionLost":
      return { kind: "unknown", error: connectionLost, moveOn: true };
    default:
      return unreachable(result);
  }
}

function outcomeOfReply(operation: Operation, reply: Reply | KeepAliveReply, keyValues: HistoryKeyValues): Outcome {
  if (!("ok" in reply)) {
    const { header, ttlSeconds } = reply;
    if (operation.op !== "leaseKeepAlive") return misfit;
    const answer: OperationAnswer = { op: "leaseKeepAlive", ttlSeconds };
    return { kind: "ok", revision: header.revision, raftTerm: header.raftTerm, answer };
  }
  if (!reply.ok) return outcomeOfRefusal(refusals[reply.refusal]);
  if (operation.op === "leaseKeepAlive" || isOfStore(operation)) return misfit;
  const answer = answerOf(operation, reply.answer, keyValues);
  if (answer === undefined) return misfit;
  return { kind: "ok", revision: reply.header.revision, raftTerm: reply.header.raftTerm, answer };
}

/** True for refusals that depend on the member and not on the request: another member may serve the call. */
function outcomeOfRefusal(refusal: Refusal): Outcome {
  const { code, text, definite } = refusal;
  const ofMember =
    refusal === refusals.notLeader ||
    refusal === refusals.proposalDropped ||
    refusal === refusals.notSupportedForLearner;
  const moveOn = !definite || code === "UNAVAILABLE" || ofMember;
  return { kind: definite ? "failed" : "unknown", error: text, moveOn };
}

const misfit: Outcome = { kind: "unknown", error: "an answer of another kind than the call", moveOn: true };

export function returnEventOf(
  outcome: Outcome,
  call: { readonly id: number; readonly client: number; readonly atMs: number },
): ReturnEvent {
  const { id, client, atMs } = call;
  if (outcome.kind !== "ok") {
    return { type: "return", id, client, atMs, outcome: outcome.kind, error: outcome.error };
  }
  const { revision, raftTerm, answer } = outcome;
  return { type: "return", id, client, atMs, outcome: "ok", revision, raftTerm, answer };
}
