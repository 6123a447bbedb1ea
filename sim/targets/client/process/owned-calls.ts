/*
 * Makes each call belong to a process. Its replies run in that process, and it is canceled when the process ends.
 */
import { type OpenCall, silentCall, type Transport } from "../../../../scenarios/targets/client/calls/transport.ts";
import { currentIncarnation, type Incarnation, outside } from "./incarnation.ts";

/** The reason with which the end of a process cancels its open calls. */
const endOfProcess = "its process ended";

/** @param creator the incarnation that has created the client. Without one, a call belongs to the one that makes it */
export function ownCalls(transport: Transport, client: string, creator: Incarnation | undefined): Transport {
  return (head, listener) => {
    const owner = creator ?? currentIncarnation();
    if (owner === undefined) return transport(head, listener);
    if (owner.hasEnded) return silentCall;
    owner.owner.clients.add(client);
    const call: OpenCall = outside(() =>
      transport(head, {
        message: (bytes, taken) => owner.run(() => listener.message(bytes, () => outside(taken))),
        end: (status) => {
          owner.resources.delete(call);
          owner.run(() => listener.end(status));
        },
      }),
    );
    owner.resources.set(call, () => call.cancel(endOfProcess));
    return {
      send: (bytes) => outside(() => call.send(bytes)),
      halfClose: () => outside(() => call.halfClose()),
      cancel(reason) {
        owner.resources.delete(call);
        outside(() => call.cancel(reason));
      },
    };
  };
}
