/*
 * The client that the functions of a store file get if it names a core. A fault may repeat its request, so a call can have
 * several outcomes. The first answer counts. The call fails only when the nodes have refused each copy.
 */
import type { CoreClient } from "../../../scenarios/targets/store/core.ts";
import { isLinearizable, type StoreFacts } from "../../../scenarios/targets/store/facts.ts";
import type { Store, StoreNode } from "../../../scenarios/targets/store/store.ts";
import { type StoreCall, StoreCalls } from "../../../scenarios/targets/store/store-calls.ts";
import type { Timeline } from "../../machine/timeline.ts";
import { clientEnd, type Messages } from "../../node/cores/messages.ts";
import type { Reply } from "../../node/cores/process.ts";
import type { CoreSandbox } from "../../node/cores/sandbox.ts";
import type { CoreNode } from "./core-node.ts";
import type { FileRun } from "./file-run.ts";
import { nodesOf } from "./preparation.ts";

interface ClientParts {
  readonly facts: StoreFacts;
  readonly timeline: Timeline;
  readonly messages: Messages;
  readonly sandbox: CoreSandbox;
  readonly nodes: readonly CoreNode[];
  readonly file: FileRun;
}

/** Calls the functions of the file. It supplies those that a file with a core does not have. */
export function coreCallOf(store: Store, parts: ClientParts): StoreCall {
  const { timeline, sandbox, nodes, file } = parts;
  let connected = 0;
  const connect = ({ id }: StoreNode): CoreClient => {
    if (nodes[id - 1]?.process?.started === undefined) throw new Error("the node is down");
    return coreClient(`c${++connected}`, id, parts);
  };
  const isLeader = (_: unknown, { id }: StoreNode): boolean => nodes[id - 1]?.belief?.role === "leader";
  const isNotDone = (error: Error) => !(error instanceof RepeatedRefusal) && store.isNotDone?.(error) === true;
  const connecting: Store = Object.assign(Object.create(store), { connect, isLeader, isNotDone });
  const calls = file.callsIn({ isInNode: () => sandbox.isInNode, enter: sandbox.enterClients });
  const wait = (ms: number) => new Promise<void>((resolve) => timeline.later(ms, () => sandbox.enterClients(resolve)));
  return new StoreCalls(connecting, nodesOf(store), { ...calls, wait }).call;
}

/** A call with this error may have taken effect: a node may refuse one copy while it carries out the other. */
class RepeatedRefusal extends Error {
  constructor(refusal: unknown) {
    super(`the request arrived twice, and was refused: ${refusal instanceof Error ? refusal.message : refusal}`);
  }
}

/** Calls and faults both come at whole milliseconds, and the fault must come first. */
const sendsAfterMs = 0.01;

function coreClient(client: string, id: number, parts: ClientParts): CoreClient {
  const { facts, timeline, messages, nodes } = parts;
  const enter = parts.sandbox.enterClients;
  // A real client tries another node, unless that could change what it may read.
  const repeatsAt = (): number =>
    (isLinearizable(facts) && nodes.findIndex(({ belief }) => belief?.role === "leader") + 1) || id;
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
          nodes[at - 1]?.process?.request(copy.request, { ...caller }, (reply) => {
            const isAnswer = "answer" in reply;
            // A copy of an error would lack its class and its fields.
            messages.send(at, clientEnd, isAnswer ? reply.answer : { refused: String(reply.refusal) }, (answer) =>
              enter(() => take(copy, isAnswer ? { answer } : reply)),
            );
          });
        timeline.later(sendsAfterMs, () =>
          enter(() => {
            const first = (copy: unknown) => arrive(id, { request: copy });
            const again = (copy: unknown) => arrive(repeatsAt(), { request: copy });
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
