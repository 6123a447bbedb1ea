/*
 * Serves the JSON gateway over WebSockets, like etcd: the client's messages form the body of a POST to the same path,
 * one line each. Each line of the response is one message. After the response the member closes the connection without
 * a WebSocket close frame. The behaviour is that of grpc-websocket-proxy, which etcd uses.
 */
import type { IncomingMessage } from "node:http";
import { createRequire } from "node:module";
import type { Duplex } from "node:stream";
import type * as Ws from "ws";
import { rpcCodeNumbers } from "../../../../core/index.ts";
import type { CallOptions, CallStatus } from "../../calls/call-bridge.ts";
import type { Method } from "../../calls/service-definitions.ts";
import type { HeldAnswer } from "../../calls/unsent-answers.ts";
import type { JsonGatewayOptions } from "./gateway.ts";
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

/** Receives the client's side of a call. */
interface Call {
  message(text: string): void;
  /** The client is disconnected. */
  gone(): void;
}

/** Sends responses to the client, as JSON text. After `end` it sends nothing. */
interface Answers {
  readonly socket: Duplex;
  readonly isEnded: boolean;
  /** @param taken called when the response has left this process's buffers */
  send(text: Buffer, taken: () => void): void;
  end(last?: string | Buffer): void;
  /** Ends with one message in fragments, so that the progress of its client is visible. */
  endInParts(pieces: readonly Buffer[], noteProgress: () => void): void;
}

/** Takes over an upgraded connection. Returns false if the request does not ask for a WebSocket. */
export type WebSocketHandler = (pathname: string, request: IncomingMessage, socket: Duplex, head: Buffer) => boolean;

/** Loads `ws` on demand, because most members never get a request for a WebSocket. */
function newServer(options: JsonGatewayOptions): Ws.WebSocketServer {
  const { WebSocket, WebSocketServer }: typeof Ws = createRequire(import.meta.url)("ws");
  /** Answers a close frame with its code only, like etcd. The package `ws` would also repeat the client's reason. */
  class CodeOnlyWebSocket extends WebSocket {
    override close(code?: number): void {
      super.close(code);
    }
  }
  return new WebSocketServer({
    noServer: true,
    WebSocket: CodeOnlyWebSocket,
    clientTracking: false,
    perMessageDeflate: false,
    // JSON is checked below, and a message may end inside a character.
    skipUTF8Validation: true,
    maxPayload: options.messageBytesMax,
    handleProtocols: (protocols) => (protocols.has("Bearer") ? "Bearer" : false),
  });
}

export function webSocketHandler(options: JsonGatewayOptions): WebSocketHandler {
  let server: Ws.WebSocketServer | undefined;
  return (pathname, request, socket, head) => {
    if (request.headers.upgrade?.toLowerCase() !== "websocket") return false;
    server ??= newServer(options);
    server.handleUpgrade(request, socket, head, (webSocket) => {
      serveCall(options, { pathname, request, socket, webSocket });
    });
    return true;
  };
}

function serveCall(
  options: JsonGatewayOptions,
  client: {
    readonly pathname: string;
    readonly request: IncomingMessage;
    readonly socket: Duplex;
    readonly webSocket: Ws.WebSocket;
  },
): void {
  const { pathname, request, socket, webSocket } = client;
  const values = new JsonValues(options.messageBytesMax);
  let ended = false;
  let call: Call | undefined;
  const answers: Answers = {
    socket,
    get isEnded() {
      return ended;
    },
    send(text, taken) {
      if (ended) return;
      webSocket.send(text, { binary: false }, (error) => {
        if (error === undefined || error === null) taken();
      });
    },
    end(last) {
      if (ended) return;
      ended = true;
      if (last !== undefined) webSocket.send(last, { binary: false });
      socket.end();
    },
    endInParts(pieces, noteProgress) {
      if (ended) return;
      ended = true;
      const sendFrom = (position: number): void => {
        const piece = pieces[position];
        noteProgress();
        if (piece === undefined) {
          socket.end();
          return;
        }
        webSocket.send(piece, { binary: false, fin: position === pieces.length - 1 }, (error) => {
          if (error === undefined || error === null) sendFrom(position + 1);
        });
      };
      sendFrom(0);
    },
  };
  const closed = (): void => {
    if (ended) return;
    ended = true;
    call?.gone();
  };
  webSocket.on("message", (data: Buffer) => {
    if (ended) return;
    try {
      for (const value of values.push(data)) call?.message(value);
      for (const value of values.push(newline)) call?.message(value);
    } catch (error) {
      call?.gone();
      answers.end(errorLine(badRequest(error)));
    }
  });
  webSocket.on("error", closed);
  webSocket.on("close", closed);
  // After a close frame from the client, "close" follows only when the client closes the connection. The end of this
  // side comes earlier.
  socket.on("finish", closed);
  const route = jsonRoutes.get(pathname);
  if (route === undefined)
    answers.end(JSON.stringify(errorBody({ code: rpcCodeNumbers.NOT_FOUND, text: "Not Found" })));
  else call = (route.kind === "unary" ? unaryCall : streamCall)(options, route, callOptionsOf(request), answers);
}

const errorLine = (status: CallStatus): string => JSON.stringify({ error: errorBody(status) });

const newline = new TextEncoder().encode("\n");

/** The first value is the request; further ones are ignored. */
function unaryCall({ target }: JsonGatewayOptions, route: Method, options: CallOptions, to: Answers): Call {
  let giveUp: (() => void) | undefined;
  const fail = (status: CallStatus): void => to.end(JSON.stringify(errorBody(status)));
  const send = async (answer: Uint8Array, held: HeldAnswer | undefined): Promise<void> => {
    const pieces = await largeJsonOf(route, answer, () => !to.isEnded);
    if (pieces === undefined) return;
    if (held === undefined) to.end(Buffer.concat(pieces));
    else to.endInParts(pieces, held.noteProgress);
  };
  return {
    message(text) {
      if (giveUp !== undefined) return;
      giveUp = () => {};
      let bytes: Uint8Array;
      try {
        bytes = bytesOfJson(route, text);
      } catch (error) {
        return fail(badRequest(error));
      }
      giveUp = target.unary(route.path, bytes, options, {
        answer: (answer, unsent) => {
          send(answer, holdUntilClosed(to.socket, answer, unsent)).catch((error: unknown) => fail(internal(error)));
        },
        fail,
      });
    },
    gone: () => giveUp?.(),
  };
}

function streamCall({ target }: JsonGatewayOptions, route: Method, options: CallOptions, to: Answers): Call {
  const stream = openJsonStream(target, route, options, {
    send: (pieces, taken) => to.send(Buffer.concat(pieces), taken),
    end: (status) => to.end(status === undefined ? undefined : errorLine(status)),
  });
  return {
    message: (text) => stream?.message(bytesOfJson(route, text)),
    gone: () => stream?.gone(),
  };
}

/** Browsers cannot set headers for WebSockets. They send a token in a cookie or as the name of a subprotocol. */
function callOptionsOf({ headers }: IncomingMessage): CallOptions {
  const cookie = /(?:^|;\s*)token=([^;]*)/.exec(headers.cookie ?? "")?.[1];
  const protocol = headers["sec-websocket-protocol"];
  const named = protocol === undefined ? undefined : (/Bearer,(.*)$/s.exec(protocol)?.[1]?.trim() ?? "");
  const authorization = cookie ?? named ?? headers.authorization;
  return optionsOf({ headers: { ...headers, ...(authorization === undefined ? {} : { authorization }) } });
}
