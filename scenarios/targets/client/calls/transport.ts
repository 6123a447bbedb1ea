/*
 * Carries the gRPC calls of a program under test as bytes. Both worlds provide a transport to their members; recording
 * and faults of clients are transports that wrap another one. As in gRPC, a unary call is a stream with one message in
 * each direction.
 */
import { type RefusalName, refusals, rpcCodeNumbers } from "../../../../core/index.ts";
import type { CallFailure } from "../../../run/clients/member-client.ts";

/** The gRPC status with which a call ends. */
export interface Status {
  readonly code: number;
  readonly text: string;
}

/** The destination and the metadata of a call. */
export interface CallHead {
  /** Position of the member in the plan. */
  readonly member: number;
  readonly path: string;
  /** Metadata `hasleader` and `token`. */
  readonly requireLeader: boolean;
  readonly token: string | undefined;
}

export interface CallListener {
  /** @param taken to be called when the program has read the message; a member stops sending to a slow reader */
  message(bytes: Uint8Array, taken: () => void): void;
  end(status: Status): void;
}

/** The client's side of a call in progress. */
export interface OpenCall {
  send(bytes: Uint8Array): void;
  halfClose(): void;
  /** The listener is not called afterwards. */
  cancel(reason: string): void;
}

/** Opens a call. The listener is not called before this function returns. */
export type Transport = (head: CallHead, listener: CallListener) => OpenCall;

/** A call that is never sent and never answered. */
export const silentCall: OpenCall = { send: () => {}, halfClose: () => {}, cancel: () => {} };

export const okStatus: Status = { code: 0, text: "OK" };
/** grpc-js reports this status when the request was not sent. */
export const refusedStatus: Status = {
  code: rpcCodeNumbers.UNAVAILABLE,
  text: "No connection established. Last error: connect ECONNREFUSED",
};
/** grpc-js reports this status when the request may have taken effect. */
export const droppedStatus: Status = { code: rpcCodeNumbers.UNAVAILABLE, text: "Connection dropped" };

/** Whether the connection of a call has failed. */
export const isBroken = ({ text }: Status): boolean => text === refusedStatus.text || text === droppedStatus.text;

export const healthPath = "/grpc.health.v1.Health/Check";

/** Makes a call that no history records. Any answer of a server shows that it can be reached. */
export function probe(transport: Transport, member: number, end: (status: Status) => void): void {
  const head = { member, path: healthPath, requireLeader: false, token: undefined };
  const call = transport(head, { message: (_bytes, taken) => taken(), end });
  call.send(new Uint8Array(0));
  call.halfClose();
}

const codeNumbers = new Map<string, number>(Object.entries(rpcCodeNumbers));

export function statusOfFailure(failure: CallFailure): Status {
  if (failure.type === "status")
    return { code: codeNumbers.get(failure.code) ?? rpcCodeNumbers.UNKNOWN, text: failure.text };
  return failure.type === "connectionRefused" ? refusedStatus : droppedStatus;
}

export function statusOfRefusal(name: RefusalName): Status {
  const { code, text } = refusals[name];
  return { code: rpcCodeNumbers[code], text };
}
