/*
 * The transport of a program under test to real members.
 */
import type { ServiceError } from "@grpc/grpc-js";
import { assert } from "../../../core/index.ts";
import { callsByPath } from "../../../core/wire/calls.ts";
import {
  type CallListener,
  type OpenCall,
  okStatus,
  type Status,
  statusOfFailure,
  type Transport,
} from "../../../scenarios/targets/client/calls/transport.ts";
import { type BytesResult, type CallSettings, type EtcdClient, failureOf, type Pending } from "../../client/client.ts";

/** @param clients one for each member */
export function grpcTransport(clients: readonly EtcdClient[]): Transport {
  return ({ member, path, requireLeader, token }, listener) => {
    const client = clients[member];
    assert(client !== undefined, "a call goes to a member of the cluster", member);
    const open = callsByPath.get(path)?.kind === "unary" ? openUnary : openStream;
    return open(client, path, { requireLeader, token }, listener);
  };
}

/** A unary call costs a fraction of a stream's processor time. */
function openUnary(client: EtcdClient, path: string, settings: CallSettings, listener: CallListener): OpenCall {
  let pending: Pending<BytesResult> | undefined;
  let isOpen = true;
  const finish = (result: BytesResult): void => {
    if (isOpen && result.type === "bytes") listener.message(result.bytes, () => {});
    if (isOpen) listener.end(result.type === "bytes" ? okStatus : statusOfFailure(result));
  };
  return {
    send(bytes) {
      if (!isOpen || pending !== undefined) return;
      pending = client.callBytes(path, bytes, settings);
      void pending.result.then(finish);
    },
    halfClose: () => {},
    cancel() {
      isOpen = false;
      pending?.cancel();
    },
  };
}

function openStream(client: EtcdClient, path: string, settings: CallSettings, listener: CallListener): OpenCall {
  const stream = client.open(path, settings);
  let isOpen = true;
  const end = (status: Status): void => {
    if (!isOpen) return;
    isOpen = false;
    listener.end(status);
  };
  stream.on("data", (bytes: Buffer) => {
    if (!isOpen) return;
    stream.pause();
    listener.message(bytes, () => stream.resume());
  });
  stream.on("error", (error: ServiceError) => end(statusOfFailure(failureOf(error))));
  stream.on("end", () => end(okStatus));
  return {
    send: (bytes) => stream.write(Buffer.from(bytes)),
    halfClose: () => stream.end(),
    cancel() {
      isOpen = false;
      stream.cancel();
    },
  };
}
