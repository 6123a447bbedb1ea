/*
 * Converts the messages of a call between JSON and protobuf, and reads the call options from HTTP headers.
 */

import type { IncomingMessage } from "node:http";
import type { Writable } from "node:stream";
import { fromJson, type JsonValue, toBinary } from "@bufbuild/protobuf";
import { finish, rpcCodeNumbers } from "../../../../core/index.ts";
import { messageOf } from "../../../../core/text.ts";
import { finishInSlices } from "../../backend/turn-budget.ts";
import { type CallOptions, type CallStatus, credentialOf, type OpenStream } from "../../calls/call-bridge.ts";
import type { CallTarget } from "../../calls/call-router.ts";
import { SendQueue } from "../../calls/send-queue.ts";
import type { Method } from "../../calls/service-definitions.ts";
import type { HeldAnswer, UnsentAnswers } from "../../calls/unsent-answers.ts";
import { refuseRepeats } from "./repeats.ts";
import { jsonOf } from "./text.ts";
import { parseValue } from "./values.ts";

/** @throws an error with a message for the client if the JSON is invalid */
export function bytesOfJson(route: Method, text: string): Uint8Array {
  const value = parseValue(text);
  refuseRepeats(route.input, text);
  return toBinary(route.input, fromJson(route.input, value as JsonValue, { ignoreUnknownFields: true }));
}

/**
 * Converts a response of any size in slices.
 *
 * @returns pieces of the text; undefined when the client has gone
 */
export async function largeJsonOf(
  route: Method,
  bytes: Uint8Array,
  isWanted: () => boolean,
): Promise<readonly Buffer[] | undefined> {
  const work = jsonOf(route.output, bytes);
  return bytes.length <= smallBytesMax ? finish(work) : finishInSlices(work, isWanted);
}

/** Counts the memory of a large answer and of its text, until the response or the connection is closed. */
export function holdUntilClosed(
  to: Writable,
  answer: Uint8Array,
  unsent: UnsentAnswers | undefined,
): HeldAnswer | undefined {
  if (answer.length <= smallBytesMax || unsent === undefined || to.destroyed) return undefined;
  const held = unsent.hold(2 * answer.length, () => to.destroy());
  to.once("close", held.release);
  return held;
}

/** Opens a stream whose responses arrive in order as pieces of JSON text. Large ones are converted in slices. */
export function openJsonStream(
  target: CallTarget,
  route: Method,
  options: CallOptions,
  to: { send(pieces: readonly Buffer[], taken: () => void): void; end(status: CallStatus | undefined): void },
): OpenStream | undefined {
  const queue = new SendQueue((error) => {
    stream?.gone();
    to.end(internal(error));
  });
  const stream = target.open(route.path, options, {
    send(bytes, taken) {
      const work = jsonOf(route.output, bytes);
      const send = (pieces: readonly Buffer[]): void => to.send([resultStart, ...pieces, resultEnd], taken);
      if (bytes.length > smallBytesMax) queue.addSliced(work, send);
      else queue.add(() => send(finish(work)));
    },
    end: (status) => queue.add(() => to.end(status)),
  });
  if (stream === undefined) return undefined;
  return {
    message: (bytes) => stream.message(bytes),
    halfClosed: () => stream.halfClosed(),
    gone() {
      queue.clear();
      stream.gone();
    },
  };
}

const resultStart = Buffer.from('{"result":');
const resultEnd = Buffer.from("}");
const smallBytesMax = 64 * 1024;

export function optionsOf({ headers }: Pick<IncomingMessage, "headers">): CallOptions {
  const requireLeader = headers["grpc-metadata-hasleader"] === "true";
  const token = headers["grpc-metadata-token"] ?? headers.authorization;
  const version = headers["grpc-metadata-client-api-version"];
  return {
    requireLeader,
    ...(typeof token === "string" ? { credential: credentialOf(token) } : {}),
    ...(typeof version === "string" ? { clientApiVersion: version } : {}),
  };
}

export const errorBody = (status: CallStatus): { code: number; message: string } => ({
  code: status.code,
  message: status.text,
});

/** For a response that cannot be converted, such as one that is too large. */
export const internal = (error: unknown): CallStatus => ({
  code: rpcCodeNumbers.INTERNAL,
  text: messageOf(error),
});

export const badRequest = (error: unknown): CallStatus => ({
  code: rpcCodeNumbers.INVALID_ARGUMENT,
  text: messageOf(error),
});
