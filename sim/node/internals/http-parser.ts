/*
 * Node's parser of HTTP/1.1, llhttp. Its public form needs a socket and the event loop, but a trace reads recorded bytes.
 * Source: lib/_http_common.js of Node.
 */

import process from "node:process";
import { probed, requireMembers } from "./probe.ts";

/** The first line and the headers of a message. A request has `method` and `url`, and a response the next two fields. */
export interface HttpHead {
  readonly method: string | undefined;
  readonly url: string;
  readonly status: number | undefined;
  readonly reason: string;
  /** Names and values in turn. */
  readonly headers: readonly string[];
  readonly isUpgrade: boolean;
}

export interface HttpListener {
  /** Returns false if no body follows, whatever the headers say. */
  onHead(head: HttpHead): boolean;
  /** Gets the body without the framing of its chunks. */
  onBody(part: Buffer): void;
  onEnd(): void;
}

export interface HttpParser extends Disposable {
  /** Returns the number of bytes read, which is smaller after the head of an upgrade. Undefined: they are no HTTP. */
  read(bytes: Uint8Array): number | undefined;
}

interface NativeParser {
  [callback: number]: unknown;
  initialize(type: number, resource: object, headBytesMax: number): void;
  execute(bytes: Uint8Array): number | Error;
  close(): void;
}

const constants = ["REQUEST", "RESPONSE", "kOnHeaders", "kOnHeadersComplete", "kOnBody", "kOnMessageComplete"] as const;
type ParserClass = (new () => NativeParser) & Readonly<Record<(typeof constants)[number], number>>;

const native = probed("the parser of HTTP", () => {
  const { HTTPParser, methods }: { HTTPParser: ParserClass; methods: readonly string[] } = Object(
    process.getBuiltinModule("_http_common"),
  );
  requireMembers(HTTPParser, Object.fromEntries(constants.map((name) => [name, "number"])));
  requireMembers(HTTPParser.prototype, { initialize: "function", execute: "function", close: "function" });
  return { HTTPParser, methods };
});

const headBytesMax = 1 << 20;

/** Reads one direction of a connection. @throws NodeReleaseError */
export function httpParserOf(direction: "request" | "response", listener: HttpListener): HttpParser {
  const { HTTPParser, methods } = native();
  const parser = new HTTPParser();
  // A long head comes in several parts. So do the trailers of a body, which are left out.
  let earlier = { url: "", headers: [] as string[] };
  parser.initialize(direction === "request" ? HTTPParser.REQUEST : HTTPParser.RESPONSE, {}, headBytesMax);
  parser[HTTPParser.kOnHeaders] = (headers: readonly string[], url: string): void => {
    earlier = { url: earlier.url + url, headers: [...earlier.headers, ...headers] };
  };
  parser[HTTPParser.kOnHeadersComplete] = (
    _major: number,
    _minor: number,
    headers = earlier.headers,
    method = -1,
    url = earlier.url,
    status: number | undefined = undefined,
    reason = "",
    isUpgrade = false,
  ): number => (listener.onHead({ method: methods[method], url, status, reason, headers, isUpgrade }) ? 0 : 1);
  parser[HTTPParser.kOnBody] = listener.onBody;
  parser[HTTPParser.kOnMessageComplete] = (): void => {
    earlier = { url: "", headers: [] };
    listener.onEnd();
  };
  return {
    read(bytes) {
      const result = parser.execute(bytes);
      return typeof result === "number" ? result : undefined;
    },
    [Symbol.dispose]: () => parser.close(),
  };
}
