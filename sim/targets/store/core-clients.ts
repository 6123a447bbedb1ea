/*
 * The client that the functions of a store file get if it names a core. A fault may repeat its request, so a call can have
 * several outcomes. The first answer counts. The call fails only when the nodes have refused each copy.
 */
import type { CoreCaller, CoreClient } from "../../../scenarios/targets/store/core.ts";
import type { Timeline } from "../../machine/timeline.ts";
import { clientEnd, type Messages } from "../../node/cores/messages.ts";
import type { Reply } from "../../node/cores/process.ts";

export interface ClientParts {
  readonly timeline: Timeline;
  readonly messages: Messages;
  /** Gives a request to the node with that id, if it runs. */
  deliver(id: number, request: unknown, caller: CoreCaller, reply: (reply: Reply) => void): void;
  /** The node that gets the second copy of a request for that one. */
  repeatsAt(id: number): number;
  /** Runs code of the clients. */
  enter(work: () => void): void;
}

/** A call with this error may have taken effect: a node may refuse one copy while it carries out the other. */
export class RepeatedRefusal extends Error {
  constructor(refusal: unknown) {
    super(`the request arrived twice, and was refused: ${refusal instanceof Error ? refusal.message : refusal}`);
  }
}

/** Calls and faults both come at whole milliseconds, and the fault must come first. */
const sendsAfterMs = 0.01;

export function coreClient(client: string, id: number, parts: ClientParts): CoreClient {
  const { timeline, messages, deliver, repeatsAt, enter } = parts;
  let sequence = 0;
  return {
    call: (request) =>
      new Promise((resolve, reject) => {
        const caller = { client, sequence: ++sequence };
        const refused = new Set<object>();
        let copies = 0;
        const take = (copy: object, reply: Reply): void => {
          if ("answer" in reply) resolve(reply.answer);
          else if (refused.add(copy).size >= copies)
            reject(copies > 1 ? new RepeatedRefusal(reply.refusal) : reply.refusal);
        };
        const arrive = (at: number, copy: { readonly request: unknown }): void =>
          deliver(at, copy.request, { ...caller }, (reply) => {
            const isAnswer = "answer" in reply;
            // A copy of an error would lack its class and its fields.
            messages.send(at, clientEnd, isAnswer ? reply.answer : { refused: String(reply.refusal) }, (answer) =>
              enter(() => take(copy, isAnswer ? { answer } : reply)),
            );
          });
        timeline.later(sendsAfterMs, () =>
          enter(() => {
            const first = (copy: unknown) => arrive(id, { request: copy });
            const again = (copy: unknown) => arrive(repeatsAt(id), { request: copy });
            try {
              copies = messages.send(clientEnd, id, request, first, again);
            } catch (error) {
              reject(new TypeError(`its request is no plain data: ${Object(error).message}`));
            }
          }),
        );
      }),
  };
}
