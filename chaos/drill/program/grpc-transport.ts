/*
 * The transport of a program under test to real members.
 */
import type { ServiceError } from "@grpc/grpc-js";
import { assert } from "../../../core/index.ts";
import {
  droppedStatus,
  okStatus,
  refusedStatus,
  type Status,
  type Transport,
} from "../../../scenarios/program/transport.ts";
import { type EtcdClient, failureOf } from "../../client/client.ts";

/** @param clients one for each member */
export function grpcTransport(clients: readonly EtcdClient[]): Transport {
  return ({ member, path, requireLeader, token }, listener) => {
    const stream = clients[member]?.open(path, { requireLeader, ...(token === undefined ? undefined : { token }) });
    assert(stream !== undefined, "a call goes to a member of the cluster", member);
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
    stream.on("error", (error: ServiceError) => end(statusOf(error)));
    stream.on("end", () => end(okStatus));
    return {
      send: (bytes) => stream.write(Buffer.from(bytes)),
      halfClose: () => stream.end(),
      cancel() {
        isOpen = false;
        stream.cancel();
      },
    };
  };
}

function statusOf(error: ServiceError): Status {
  const { type } = failureOf(error);
  if (type === "status") return { code: error.code, text: error.details };
  return type === "connectionRefused" ? refusedStatus : droppedStatus;
}
