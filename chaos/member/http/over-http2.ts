/*
 * Lets the handlers of HTTP/1.1 serve requests that arrive over HTTP/2. Request and response have the part of Node's
 * interface that the handlers use. Source: RFC 9113 §8.3.
 */
import type { Server } from "node:http";
import type { Socket } from "node:net";
import { Readable, Writable } from "node:stream";
import { errorCodes } from "../../../core/wire/http2/frames.ts";
import { encodeHeaders, type HeaderMap } from "../../../core/wire/http2/hpack.ts";
import type { Stream } from "../grpc/stream.ts";
import type { HttpRequest } from "../grpc/transport.ts";

/** Maximum size of the received part of a body that its handler does not read. */
const unreadBytesMax = 1024 * 1024;
/** Part of an incomplete body that counts as memory kept for the client. Streams process the rest. */
const countedBytesMax = 4 * 1024 * 1024;

/** Serves one request with the handlers of an HTTP/1.1 server. */
export function serveOverHttp2(server: Server, { stream, headers, socket }: HttpRequest): void {
  const request = new Http2Request(socket, headers);
  const response = new Http2Response(stream, request.method === "HEAD");
  let receivedBytes = 0;
  const abandon = (): void => {
    request.destroy();
    response.destroy();
  };
  stream.handler = {
    data(piece) {
      if (request.destroyed) return;
      receivedBytes += piece.length;
      stream.holdRequest(Math.min(receivedBytes, countedBytesMax));
      if ((!request.push(piece) && request.readableLength > unreadBytesMax) || stream.holdsTooMuch) abandon();
    },
    end() {
      stream.holdRequest(0);
      request.complete = true;
      request.push(null);
    },
    gone: abandon,
    drained: () => response.drained(),
  };
  // A response may end before the request. Nothing reads the rest of the body then.
  response.once("finish", () => request.destroy());
  request.once("close", () => {
    if (!request.readableEnded && !response.writableFinished) response.destroy();
  });
  server.emit("request", request, response);
}

class Http2Request extends Readable {
  readonly method: string;
  readonly url: string;
  readonly headers: HeaderMap;
  readonly socket: Socket;
  /** The whole body was received. */
  complete = false;

  constructor(socket: Socket, headers: HeaderMap) {
    super();
    this.socket = socket;
    this.method = headers[":method"] ?? "";
    this.url = headers[":path"] ?? "";
    const regular = Object.entries(headers).filter(([name]) => !name.startsWith(":"));
    this.headers = { host: headers[":authority"], ...Object.fromEntries(regular) };
  }

  override _read(): void {}
}

/** Headers that belong to a connection of HTTP/1.1: RFC 9113 §8.2.2. */
const connectionHeaders: ReadonlySet<string> = new Set(["connection", "keep-alive", "transfer-encoding"]);

class Http2Response extends Writable {
  statusCode = 200;
  headersSent = false;
  readonly #stream: Stream;
  readonly #omitsBody: boolean;
  readonly #headers = new Map<string, string>();
  /** Callback of a write that waits for the client to read. */
  #taken: (() => void) | undefined;

  constructor(stream: Stream, omitsBody: boolean) {
    super();
    this.#stream = stream;
    this.#omitsBody = omitsBody;
  }

  setHeader(name: string, value: string | number): this {
    this.#headers.set(name.toLowerCase(), String(value));
    return this;
  }

  writeHead(status: number, headers: { readonly [name: string]: string | number } = {}): this {
    this.statusCode = status;
    for (const [name, value] of Object.entries(headers)) this.setHeader(name, value);
    this.#sendHead(false);
    return this;
  }

  flushHeaders(): void {
    if (!this.headersSent) this.#sendHead(false);
  }

  drained(): void {
    const taken = this.#taken;
    this.#taken = undefined;
    taken?.();
  }

  #sendHead(isLast: boolean): void {
    this.headersSent = true;
    const regular = [...this.#headers].filter(([name]) => !connectionHeaders.has(name));
    const fields = [[":status", String(this.statusCode)], ...regular, ["date", new Date().toUTCString()]] as const;
    this.#stream.respond(encodeHeaders(fields as readonly (readonly [string, string])[]), isLast);
  }

  override _write(piece: Buffer, _encoding: BufferEncoding, done: () => void): void {
    if (!this.headersSent) this.#sendHead(false);
    if (this.#omitsBody || this.#stream.write(piece)) done();
    else this.#taken = done;
  }

  override _final(done: () => void): void {
    if (this.headersSent) this.#stream.end(undefined);
    else this.#sendHead(true);
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    if (!this.writableFinished) this.#stream.reset(errorCodes.cancel);
    done(error);
  }
}
