/*
 * Serves the Lock and Election services to a program under test. They run the member's code, but on the client's side
 * of the transport: the checks can explain a revision only if the history contains the write that made it.
 */
import {
  type CallHead,
  type CallListener,
  droppedStatus,
  type OpenCall,
  okStatus,
  refusedStatus,
  type Status,
  type Transport,
} from "../../../../scenarios/targets/client/calls/transport.ts";
import type { LocalService } from "../../../member/calls/call-router.ts";
import { electionService } from "../../../member/services/election.ts";
import { lockService } from "../../../member/services/lock.ts";
import { callTargetOf } from "./call-target.ts";

const nothing = (): void => {};
const goneReason = (): string => "the call of the service ended";

export function withServices(transport: Transport): Transport {
  return (head, listener) => {
    if (head.path.startsWith("/etcdserverpb.")) return transport(head, listener);
    // Inner calls go to the member of the outer call, with its metadata.
    const target = callTargetOf(transport, { headOf: () => head, goneReason });
    const service = new Map([...lockService(target), ...electionService(target)]).get(head.path);
    return service === undefined ? transport(head, listener) : serve(service, head, listener);
  };
}

function serve(service: LocalService, head: CallHead, listener: CallListener): OpenCall {
  // A service replaces the code of an inner call by UNKNOWN. A broken connection must keep its code.
  const end = (status: Status = okStatus): void =>
    listener.end([droppedStatus, refusedStatus].find(({ text }) => text === status.text) ?? status);
  if (service.kind === "stream") {
    const stream = service.open(head, { send: listener.message, end });
    return { send: (bytes) => stream?.message(bytes), halfClose: nothing, cancel: () => stream?.gone() };
  }
  const answer = (bytes: Uint8Array): void => {
    listener.message(bytes, nothing);
    end();
  };
  let cancel = nothing;
  const send = (bytes: Uint8Array): void => {
    cancel = service.run(bytes, head, { answer, fail: end });
  };
  return { send, halfClose: nothing, cancel: () => cancel() };
}
