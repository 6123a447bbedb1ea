/*
 * The connections of the exercises to a simulated member: gRPC, and HTTP/1.1 with one connection for each request.
 */
import { StringDecoder } from "node:string_decoder";
import type { Later } from "../../../scenarios/later.ts";
import { GrpcClient, type GrpcClientOptions } from "../../../scenarios/run/clients/grpc-client.ts";
import { type Source, type Work, waitFor } from "../../../scenarios/run/work.ts";
import type {
  GrpcRequest,
  HttpRequest,
  MemberLink,
  Piece,
} from "../../../scenarios/targets/etcd/exercise/story/exercised-cluster.ts";

export function linkOf(name: string, options: GrpcClientOptions): MemberLink {
  const client = new GrpcClient(options);
  return {
    name,
    grpc: (request) => overGrpc(request, client, options.later),
    http: (request) => overHttp(request, options),
    close: () => client.close(),
  };
}

/** Keeps what has arrived. Its reader continues in an event of its own, so that it may stop and start processes. */
class Inbox<Item> {
  readonly #later: Later;
  readonly #items: Item[] = [];
  #end: { readonly error: string | undefined } | undefined;
  #wake: (() => void) | undefined;

  constructor(later: Later) {
    this.#later = later;
  }

  add(item: Item): void {
    this.#items.push(item);
    this.#notify();
  }

  /** Only the first end counts. */
  end(error?: string): void {
    this.#end ??= { error };
    this.#notify();
  }

  *next(): Work<Item | undefined> {
    if (this.#items.length === 0 && this.#end === undefined) {
      yield* waitFor((done) => {
        this.#wake = done;
      });
    }
    if (this.#items.length === 0 && this.#end?.error !== undefined) throw new Error(this.#end.error);
    return this.#items.shift();
  }

  #notify(): void {
    if (this.#wake !== undefined) this.#later(0, this.#wake);
    this.#wake = undefined;
  }
}

function overGrpc(request: GrpcRequest, client: GrpcClient, later: Later): Source<Uint8Array> {
  const inbox = new Inbox<Uint8Array>(later);
  let unreadBytes = 0;
  const call = client.openBytes({ path: request.path, isUnary: !request.staysOpen }, request.metadata, {
    message: (bytes) => {
      unreadBytes += bytes.length;
      call.setUnread(unreadBytes);
      inbox.add(bytes);
    },
    ended: (failure) => inbox.end(failure?.type === "status" ? failure.text : failure?.type),
  });
  for (const message of request.messages) call.send(message);
  return {
    *next() {
      const bytes = yield* inbox.next();
      unreadBytes -= bytes?.length ?? 0;
      call.setUnread(unreadBytes);
      return bytes;
    },
    close: call.cancel,
  };
}

function overHttp({ verb, path, headers, body }: HttpRequest, options: GrpcClientOptions): Source<Piece> {
  const inbox = new Inbox<Piece>(options.later);
  const reader = new ResponseReader(inbox, verb !== "HEAD");
  const socket = options.dial({ data: (bytes) => reader.read(bytes), closed: () => inbox.end("the connection ended") });
  const fields = Object.entries({ host: options.authority, "content-length": Buffer.byteLength(body), ...headers });
  const head = [`${verb} ${path} HTTP/1.1`, ...fields.map((field) => field.join(": "))];
  socket.write(Buffer.from([...head, "", body].join("\r\n")));
  return { next: () => inbox.next(), close: socket.close };
}

/** Reads one response, which has a length or consists of chunks. Source: RFC 9112 §6, §7.1. */
class ResponseReader {
  readonly #inbox: Inbox<Piece>;
  readonly #hasBody: boolean;
  readonly #decoder = new StringDecoder();
  #unread = Buffer.alloc(0);
  #head: { readonly status: number; readonly isChunked: boolean } | undefined;
  /** Of the body, or of the current chunk. */
  #missingBytes = 0;

  constructor(inbox: Inbox<Piece>, hasBody: boolean) {
    this.#hasBody = hasBody;
    this.#inbox = inbox;
  }

  read(bytes: Uint8Array): void {
    this.#unread = Buffer.concat([this.#unread, bytes]);
    while (this.#step());
  }

  /** Returns whether a further step may be possible. */
  #step(): boolean {
    if (this.#head === undefined) {
      const head = this.#takeUntil("\r\n\r\n");
      if (head === undefined) return false;
      this.#head = { status: Number(head.split(" ")[1]), isChunked: /^transfer-encoding: chunked/im.test(head) };
      this.#missingBytes = Number(/^content-length: (\d+)/im.exec(head)?.[1] ?? 0);
      this.#inbox.add({ status: this.#head.status, text: "" });
      if (!this.#hasBody) this.#inbox.end();
    } else if (this.#missingBytes > 0) {
      const part = this.#unread.subarray(0, this.#missingBytes);
      if (part.length === 0) return false;
      this.#unread = this.#unread.subarray(part.length);
      this.#missingBytes -= part.length;
      this.#inbox.add({ status: this.#head.status, text: this.#decoder.write(part) });
    } else {
      // An empty line follows each chunk.
      const size = this.#head.isChunked ? this.#takeUntil("\r\n") : "0";
      if (size === "0") this.#inbox.end();
      if (size === undefined || size === "0") return false;
      this.#missingBytes = size === "" ? 0 : Number.parseInt(size, 16);
    }
    return true;
  }

  #takeUntil(end: string): string | undefined {
    const length = this.#unread.indexOf(end);
    if (length < 0) return undefined;
    const text = this.#unread.toString("latin1", 0, length);
    this.#unread = this.#unread.subarray(length + end.length);
    return text;
  }
}
