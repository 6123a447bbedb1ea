/*
 * Serves etcd's API as JSON over HTTP/1.1. A POST to a path below /v3 is translated into the corresponding gRPC call;
 * body and response are its messages in proto3 JSON.
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import { Readable } from "node:stream";
import type { JsonValue } from "@bufbuild/protobuf";
import { rpcCodeNumbers } from "../../../../core/index.ts";
import type { CallStatus } from "../../calls/call-bridge.ts";
import type { CallTarget } from "../../calls/call-router.ts";
import type { Method } from "../../calls/service-definitions.ts";
import type { HeldAnswer } from "../../calls/unsent-answers.ts";
import {
  badRequest,
  bytesOfJson,
  errorBody,
  holdUntilClosed,
  internal,
  largeJsonOf,
  openJsonStream,
  optionsOf,
} from "./messages.ts";
import { jsonRoutes } from "./routes.ts";
import { JsonValues } from "./values.ts";

export interface JsonGatewayOptions {
  readonly target: CallTarget;
  /** Maximum size of one message in JSON. */
  readonly messageBytesMax: number;
}

/** Serves a request whose path starts with /v3/. */
export function serveJson(
  options: JsonGatewayOptions,
  pathname: string,
  request: IncomingMessage,
  response: ServerResponse,
): void {
  const route = jsonRoutes.get(pathname);
  if (route === undefined) fail(response, { code: rpcCodeNumbers.NOT_FOUND, text: "Not Found" });
  else if (request.method !== "POST") {
    fail(response, { code: rpcCodeNumbers.UNIMPLEMENTED, text: "Method Not Allowed" });
  } else if (grpcTimeoutMs(request.headers["grpc-timeout"]) === "malformed") {
    const text = `invalid grpc-timeout: ${request.headers["grpc-timeout"]}`;
    fail(response, { code: rpcCodeNumbers.INVALID_ARGUMENT, text });
  } else if (route.kind === "unary") serveUnary(options, route, request, response);
  else serveStream(options, route, request, response);
}

/** HTTP status for each gRPC code; 500 for all others. */
const httpStatuses: { readonly [code: number]: number } = {
  0: 200,
  1: 499,
  3: 400,
  4: 504,
  5: 404,
  6: 409,
  7: 403,
  8: 429,
  9: 400,
  10: 409,
  11: 400,
  12: 501,
  14: 503,
  16: 401,
};

// ---- unary ---------------------------------------------------------------------------------------------------

function serveUnary(
  { target, messageBytesMax }: JsonGatewayOptions,
  route: Method,
  request: IncomingMessage,
  response: ServerResponse,
): void {
  const values = new JsonValues(messageBytesMax);
  let first: string | undefined;
  request.on("data", (piece: Buffer) => {
    // Everything after the first value is ignored.
    if (response.headersSent || first !== undefined) return;
    try {
      for (const value of values.push(piece)) {
        first = value;
        break;
      }
    } catch (error) {
      fail(response, badRequest(error));
    }
  });
  request.on("end", () => {
    if (response.headersSent) return;
    let bytes: Uint8Array;
    try {
      if (first === undefined) values.end();
      bytes = bytesOfJson(route, first ?? "{}");
    } catch (error) {
      return fail(response, badRequest(error));
    }
    const giveUp = target.unary(route.path, bytes, optionsOf(request), {
      answer: (answer, unsent) => {
        const held = holdUntilClosed(response, answer, unsent);
        sendAnswer(response, route, answer, held).catch((error: unknown) => fail(response, internal(error)));
      },
      fail: (status) => fail(response, status),
    });
    const stopClock = startClock(request, () => {
      giveUp();
      fail(response, deadlineExceeded);
    });
    response.on("close", () => {
      stopClock();
      if (!response.writableFinished) giveUp();
    });
  });
}

/**
 * Starts the timeout that the client has set, if any.
 *
 * @returns a function that stops the timer
 */
function startClock({ headers }: IncomingMessage, late: () => void): () => void {
  const timeoutMs = grpcTimeoutMs(headers["grpc-timeout"]);
  if (typeof timeoutMs !== "number") return () => {};
  const timer = setTimeout(late, timeoutMs);
  return () => clearTimeout(timer);
}

const deadlineExceeded: CallStatus = { code: rpcCodeNumbers.DEADLINE_EXCEEDED, text: "context deadline exceeded" };

// ---- streams -------------------------------------------------------------------------------------------------

/** Sends one line for each message. A watch continues after the end of the request body. */
function serveStream(
  { target, messageBytesMax }: JsonGatewayOptions,
  route: Method,
  request: IncomingMessage,
  response: ServerResponse,
): void {
  const values = new JsonValues(messageBytesMax);
  // Callbacks of lines that wait for the socket to drain.
  let waiting: (() => void)[] = [];
  let ended = false;
  const begin = (status: number): void => {
    const headers = status === 200 ? answerHeaders : jsonHeaders;
    if (!response.headersSent) response.writeHead(status, headers);
  };
  const end = (status: CallStatus | undefined): void => {
    if (ended) return;
    ended = true;
    begin(status === undefined ? 200 : (httpStatuses[status.code] ?? 500));
    response.end(status === undefined ? "" : line({ error: errorBody(status) }));
  };
  response.on("drain", () => {
    const taken = waiting;
    waiting = [];
    for (const each of taken) each();
  });
  const stream = openJsonStream(target, route, optionsOf(request), {
    send(pieces, taken) {
      if (ended) return;
      begin(200);
      // Some clients expect one whole response in each chunk.
      if (response.write(Buffer.concat([...pieces, Buffer.from("\n")]))) taken();
      else waiting.push(taken);
    },
    end,
  });
  if (stream === undefined) return;
  const stopClock = startClock(request, () => {
    stream.gone();
    end(deadlineExceeded);
  });
  const stop = (error: unknown): void => {
    stream.gone();
    end(badRequest(error));
  };
  let sent = 0;
  request.on("data", (piece: Buffer) => {
    if (ended) return;
    try {
      for (const value of values.push(piece)) {
        stream.message(bytesOfJson(route, value));
        sent++;
      }
    } catch (error) {
      stop(error);
    }
  });
  request.on("end", () => {
    if (ended) return;
    try {
      values.end();
    } catch (error) {
      return stop(error);
    }
    // For a call with a single request, an empty body is an empty message.
    if (sent === 0 && route.kind === "server_streaming") stream.message(new Uint8Array(0));
    stream.halfClosed();
  });
  response.on("close", () => {
    ended = true;
    stopClock();
    stream.gone();
  });
}

const line = (value: JsonValue): string => `${JSON.stringify(value)}\n`;

// ---- timeout -------------------------------------------------------------------------------------------------

const timeoutUnits: { readonly [unit: string]: number } = { H: 3_600_000, M: 60_000, S: 1_000, m: 1, u: 1e-3, n: 1e-6 };

/** Parses gRPC's format: digits and a unit; undefined if there is no timeout. */
function grpcTimeoutMs(text: string | string[] | undefined): number | "malformed" | undefined {
  if (text === undefined) return undefined;
  const match = /^(\d{1,19})([HMSmun])$/.exec(String(text));
  if (match === null) return "malformed";
  // Limit of Node's timers.
  return Math.min(2 ** 31 - 1, Number(match[1]) * (timeoutUnits[match[2] ?? ""] ?? 0));
}

// ---- responses -----------------------------------------------------------------------------------------------

function fail(response: ServerResponse, status: CallStatus): void {
  if (response.headersSent) return;
  sendJson(response, httpStatuses[status.code] ?? 500, errorBody(status));
}

const jsonHeaders = { "content-type": "application/json" };
/** Headers of a successful response. Like etcd's gateway, it includes the content type of the gRPC response. */
const answerHeaders = { ...jsonHeaders, "grpc-metadata-content-type": "application/grpc" };

function sendJson(response: ServerResponse, status: number, value: JsonValue): void {
  if (response.headersSent || response.destroyed) return;
  const text = JSON.stringify(value);
  response.writeHead(status, { ...jsonHeaders, "content-length": Buffer.byteLength(text) });
  response.end(text);
}

async function sendAnswer(
  response: ServerResponse,
  route: Method,
  answer: Uint8Array,
  held: HeldAnswer | undefined,
): Promise<void> {
  const isWanted = (): boolean => !response.headersSent && !response.destroyed;
  const pieces = await largeJsonOf(route, answer, isWanted);
  if (pieces === undefined || !isWanted()) return;
  const length = pieces.reduce((sum, piece) => sum + piece.length, 0);
  response.writeHead(200, { ...answerHeaders, "content-length": length });
  if (held === undefined) {
    for (const piece of pieces) response.write(piece);
    response.end();
  } else Readable.from(pieces).on("data", held.noteProgress).pipe(response);
}
