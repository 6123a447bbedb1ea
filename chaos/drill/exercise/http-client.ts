/*
 * Requests HTTP routes of one member, over HTTP/1.1, HTTP/2 without TLS, or a WebSocket.
 */
import { on, once } from "node:events";
import { readFileSync } from "node:fs";
import { Agent, type IncomingMessage, request } from "node:http";
import { connect } from "node:http2";
import { Agent as SecureAgent } from "node:https";
import { createConnection, type Socket } from "node:net";
import { Duplex, type Readable } from "node:stream";
import { FrameReader } from "../../../core/wire/http2/frame-reader.ts";
import { flagBits, frameTypes } from "../../../core/wire/http2/frames.ts";
import type { HttpRequest, Piece } from "../../../scenarios/targets/etcd/exercise/story/exercised-cluster.ts";
import type { Certificates } from "../../cluster/certificates.ts";

type Request = HttpRequest & { readonly signal: AbortSignal };

export class HttpClient {
  readonly #url: string;
  readonly #agent: Agent;

  constructor(url: string, files: Certificates | undefined) {
    this.#url = url;
    this.#agent =
      files === undefined
        ? new Agent({ keepAlive: true })
        : new SecureAgent({
            ca: readFileSync(files.caFile),
            cert: readFileSync(files.certFile),
            key: readFileSync(files.keyFile),
          });
  }

  /** Yields the response as it arrives. Leaving the loop cancels the request. @throws Error if it is incomplete */
  send(given: Request): AsyncGenerator<Piece, undefined> {
    if (given.protocol === "http1") return this.#overHttp1(given);
    return given.protocol === "http2" ? this.#overHttp2(given) : this.#overWebSocket(given);
  }

  close(): void {
    this.#agent.destroy();
  }

  async *#overHttp1({ verb: method, path, headers, body, signal }: Request): AsyncGenerator<Piece, undefined> {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request(new URL(path, this.#url), { method, agent: this.#agent, headers, signal }, resolve)
        .on("error", reject)
        .end(body);
    });
    try {
      yield* piecesOf(response.statusCode ?? 0, response);
    } finally {
      if (!response.complete) response.destroy();
    }
  }

  async *#overHttp2({ windowBytes, verb, path, headers, body, signal }: Request): AsyncGenerator<Piece, undefined> {
    const [first, later] = windowBytes;
    const { hostname, port } = new URL(this.#url);
    const socket = createConnection({ host: hostname.replace(/[[\]]/g, ""), port: Number(port), noDelay: true });
    const hasEnded = watchForEnd(socket);
    // @types/node lacks this form of the argument.
    const pair = { readable: socket, writable: socket } as unknown as Duplex;
    const session = connect(this.#url, {
      settings: { initialWindowSize: first },
      // Node would read a plain socket in native code, where no listener sees the bytes.
      createConnection: () => Duplex.from(pair),
    });
    // The stream reports the errors of its session too.
    session.on("error", () => undefined);
    try {
      const stream = session.request({ ":method": verb, ":path": path, ...headers }, { signal, endStream: false });
      let status: number | undefined;
      stream.on("response", (head) => {
        status = head[":status"] ?? 0;
        if (!session.destroyed) session.settings({ initialWindowSize: later });
      });
      stream.end(body);
      // Read from the start. A short response closes the stream at once, and some releases of Node report a
      // premature close to a reader that begins after that.
      for await (const text of stream.setEncoding("utf8")) yield { status: status ?? 0, text };
      if (status !== undefined) yield { status, text: "" };
      if (!hasEnded()) throw new Error("the connection ended");
    } finally {
      session.destroy();
      socket.destroy();
    }
  }

  /** Each message is one line. The member closes the connection without a close frame, so its end proves nothing. */
  async *#overWebSocket({ path, headers, body, signal }: Request): AsyncGenerator<Piece, undefined> {
    const { WebSocket } = await import("ws");
    const protocols = headers["sec-websocket-protocol"]?.split(",");
    const socket = new WebSocket(new URL(path, this.#url), protocols, { headers, maxPayload: 0 });
    // The waits below report errors. `terminate` causes one more while the socket connects.
    socket.on("error", () => undefined);
    const closed = new AbortController();
    socket.on("close", () => closed.abort());
    try {
      const messages = on(socket, "message", { signal: AbortSignal.any([signal, closed.signal]) });
      await once(socket, "open", { signal });
      for (const line of body.split("\n")) socket.send(line);
      for await (const [message] of messages) yield { status: 200, text: `${message}\n` };
    } finally {
      socket.terminate();
    }
  }
}

/**
 * Returns a function that says whether the server has sent END_STREAM. Node does not report that: after GOAWAY, it ends
 * a stream without an error when the connection breaks.
 */
function watchForEnd(socket: Socket): () => boolean {
  let hasEnded = false;
  const reader = new FrameReader(
    {
      frame(type, flags) {
        hasEnded ||= type === frameTypes.data && (flags & flagBits.endStream) !== 0;
      },
      block(_streamId, endsStream) {
        hasEnded ||= endsStream;
      },
      incompleteBlock: () => undefined,
      blockBytesMax: Number.POSITIVE_INFINITY,
      isOpen: true,
    },
    { hasPreface: false },
  );
  socket.on("data", (bytes: Buffer) => {
    try {
      reader.read(bytes);
    } catch (cause) {
      socket.destroy(new Error("the response is no valid HTTP/2", { cause }));
    }
  });
  return () => hasEnded;
}

async function* piecesOf(status: number, body: Readable): AsyncGenerator<Piece, undefined> {
  for await (const text of body.setEncoding("utf8")) yield { status, text };
  yield { status, text: "" };
}
