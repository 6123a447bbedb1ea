/*
 * Creates the HTTP/1.1 servers of a member, with time limits for requests that never end and for idle connections. All
 * refuse foreign web pages. The servers do not listen themselves: ports/port.ts passes connections on.
 */
import { createServer, type IncomingMessage, type RequestListener, type Server, type ServerResponse } from "node:http";
import type { Duplex } from "node:stream";
import { guardedFromPages, refusalOfPage, type WebPolicy } from "./browser-guard.ts";

export interface HttpLimits {
  /** Time for the headers of a request. */
  readonly headersMs: number;
  /** Time for the body of a request that is not a stream. */
  readonly bodyMs: number;
  /**
   * Time for which an idle connection stays open. It must be longer than in any proxy: a proxy that reuses a connection
   * at the moment when it is closed answers 502. nginx keeps connections for 1 minute, Google's load balancers for 10.
   */
  readonly idleMs: number;
  /** Total size of the headers of a request, as in Go's server. */
  readonly headerBytesMax: number;
}

export const httpLimits: HttpLimits = {
  headersMs: 60_000,
  bodyMs: 300_000,
  idleMs: 900_000,
  headerBytesMax: 1024 * 1024,
};

/**
 * Takes over the connection of a request to change the protocol. Returns false if the change is not supported. A
 * request with a body never changes the protocol.
 *
 * @param head what the client sent after the headers
 */
export type TakeOver = (request: IncomingMessage, socket: Duplex, head: Buffer) => boolean;

export interface HttpServerOptions {
  /** Default: no page of another origin, and no host name. */
  readonly pages?: WebPolicy;
  /** Whether the body of this request may take any time, because it is the client's side of a stream. */
  readonly isEndless?: (request: IncomingMessage) => boolean;
  readonly takeOver?: TakeOver;
  readonly limits?: HttpLimits;
}

export function createHttpServer(
  serve: RequestListener,
  {
    pages = { corsOrigins: [], ownHosts: [] },
    isEndless = () => false,
    takeOver,
    limits = httpLimits,
  }: HttpServerOptions = {},
): Server {
  const { headersMs, bodyMs, idleMs, headerBytesMax } = limits;
  const options = {
    headersTimeout: headersMs,
    // Node's limit for whole requests would also end streams. `limitBody` replaces it.
    requestTimeout: 0,
    connectionsCheckingInterval: Math.min(headersMs, 30_000),
    keepAliveTimeout: idleMs,
    maxHeaderSize: headerBytesMax,
    // Node 26 consumes the body of a request that it reports as an upgrade, so `parseAgain` would wait for it for ever.
    // Releases without this option leave the body in the socket.
    shouldUpgradeCallback: (request: IncomingMessage) => takeOver !== undefined && !hasBody(request),
  };
  /** The newest response of each connection. Responses are sent in order. */
  const lastResponses = new WeakMap<Duplex, ServerResponse>();
  const serveGuarded = guardedFromPages(pages, serve);
  const server = createServer(options, (request, response) => {
    if (takeOver !== undefined) lastResponses.set(request.socket, response);
    if (!isEndless(request)) limitBody(request, response, bodyMs);
    serveGuarded(request, response);
  });
  if (takeOver !== undefined) {
    server.on("upgrade", (request, socket, head) => {
      const destroy = (): void => void socket.destroy();
      socket.on("error", destroy);
      const decide = (): void => {
        const mayChange = !hasBody(request) && refusalOfPage(pages, request) === undefined;
        if (socket.destroyed || (mayChange && takeOver(request, socket, head))) return;
        socket.removeListener("error", destroy);
        parseAgain(server, { request, socket, head });
      };
      const last = lastResponses.get(socket);
      if (last === undefined || last.closed) decide();
      else last.once("close", decide);
    });
  }
  // Node starts the timer that enforces `headersTimeout` on this event, which a server that never listens does not emit.
  server.emit("listening");
  return server;
}

const hasBody = ({ headers }: IncomingMessage): boolean =>
  headers["transfer-encoding"] !== undefined || Number(headers["content-length"]) > 0;

/**
 * Answers a request to change to an unsupported protocol as if it did not ask for the change: RFC 9110 §7.8. `curl
 * --http2` sends such requests. Node has detached the connection from the server, so the request is parsed again.
 */
function parseAgain(
  server: Server,
  taken: { readonly request: IncomingMessage; readonly socket: Duplex; readonly head: Buffer },
): void {
  const { method, url, httpVersion, rawHeaders } = taken.request;
  const lines = [`${method} ${url} HTTP/${httpVersion}`];
  for (let at = 0; at < rawHeaders.length; at += 2) {
    if (rawHeaders[at]?.toLowerCase() !== "upgrade") lines.push(`${rawHeaders[at]}: ${rawHeaders[at + 1]}`);
  }
  taken.socket.unshift(Buffer.concat([Buffer.from(`${lines.join("\r\n")}\r\n\r\n`, "latin1"), taken.head]));
  server.emit("connection", taken.socket);
}

/** Answers 408 and closes the connection if the body does not arrive in time. */
function limitBody(request: IncomingMessage, response: ServerResponse, bodyMs: number): void {
  const timer = setTimeout(() => {
    // The body is complete, but its handler has not read it.
    if (request.complete) return;
    if (response.headersSent) {
      request.destroy();
      return;
    }
    response.writeHead(408, { connection: "close" });
    response.end(() => request.destroy());
  }, bodyMs);
  request.once("close", () => clearTimeout(timer));
}
