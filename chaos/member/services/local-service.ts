/*
 * Turns an asynchronous function over protobuf messages into a local service.
 */

import { setMaxListeners } from "node:events";
import { type DescMessage, fromBinary, type MessageShape, toBinary } from "@bufbuild/protobuf";
import { rpcCodeNumbers } from "../../../core/index.ts";
import { messageOf } from "../../../core/text.ts";
import type { CallOptions, CallStatus } from "../calls/call-bridge.ts";
import { type CallTarget, type LocalService, unknownStatus } from "../calls/call-router.ts";
import { CallFailure, ClientGone, OwnClient } from "./client.ts";

export function unaryService<In extends DescMessage, Out extends DescMessage>(
  target: CallTarget,
  input: In,
  output: Out,
  body: (client: OwnClient, request: MessageShape<In>) => Promise<MessageShape<Out>>,
): LocalService {
  return {
    kind: "unary",
    run(bytes, options, to) {
      const abort = new AbortController();
      const client = new OwnClient(target, options, abort.signal);
      const run = async (): Promise<void> =>
        to.answer(toBinary(output, await body(client, decoded(input, bytes, "grpc: error unmarshalling request"))));
      run().catch((error: unknown) => {
        if (!(error instanceof ClientGone)) to.fail(statusOfError(error));
      });
      return () => abort.abort();
    },
  };
}

/** Serves a call with one request and a stream of responses, which ends when the client disconnects. */
export function streamService<In extends DescMessage, Out extends DescMessage>(
  target: CallTarget,
  input: In,
  output: Out,
  body: (
    client: OwnClient,
    request: MessageShape<In>,
    /** Also takes a response that is encoded already. */
    send: (reply: MessageShape<Out> | Uint8Array) => Promise<void>,
    options: CallOptions,
  ) => Promise<void>,
): LocalService {
  return {
    kind: "stream",
    open(options, to) {
      const abort = new AbortController();
      const client = new OwnClient(target, options, abort.signal);
      // Each response that waits has a listener.
      setMaxListeners(0, abort.signal);
      /** Resolves when the response has left this process's buffers. */
      const send = (reply: MessageShape<Out> | Uint8Array): Promise<void> =>
        new Promise((resolve, reject) => {
          if (abort.signal.aborted) {
            reject(new ClientGone());
            return;
          }
          const gone = (): void => reject(new ClientGone());
          abort.signal.addEventListener("abort", gone, { once: true });
          to.send(reply instanceof Uint8Array ? reply : toBinary(output, reply), () => {
            abort.signal.removeEventListener("abort", gone);
            resolve();
          });
        });
      const run = async (bytes: Uint8Array): Promise<void> => {
        await body(client, decoded(input, bytes, "grpc: failed to unmarshal the received message"), send, options);
        to.end(undefined);
      };
      const fail = (error: unknown): void => {
        if (!(error instanceof ClientGone)) to.end(statusOfError(error));
      };
      let begun = false;
      return {
        message(bytes) {
          if (!begun) run(bytes).catch(fail);
          begun = true;
        },
        halfClosed() {},
        gone: () => abort.abort(),
      };
    },
  };
}

function decoded<In extends DescMessage>(input: In, bytes: Uint8Array, problem: string): MessageShape<In> {
  try {
    return fromBinary(input, bytes);
  } catch (error) {
    const text = `${problem}: ${messageOf(error)}`;
    throw new CallFailure({ code: rpcCodeNumbers.INTERNAL, text });
  }
}

const statusOfError = (error: unknown): CallStatus =>
  error instanceof CallFailure ? error.status : unknownStatus(messageOf(error));
