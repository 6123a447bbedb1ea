/*
 * Finds the requests or the responses of HTTP/1.1 in one direction of a connection. Source: RFC 9112.
 */

import { brotliDecompressSync, unzipSync, zstdDecompressSync } from "node:zlib";
import { type HttpHead, httpParserOf } from "../../node/internals/http-parser.ts";
import { type Burst, type Frame, isText } from "./frames.ts";

export interface HttpStream {
  readonly frames: readonly Frame[];
  readonly heads: readonly HttpHead[];
  /** The bytes after an upgrade, which are those of another protocol. */
  readonly rest: readonly Burst[];
}

interface Expectation {
  /** The server accepts an upgrade. */
  readonly upgrades: boolean;
  /** Only for responses: the requests that they answer. */
  readonly requests?: readonly HttpHead[];
}

export const headerOf = ({ headers }: HttpHead, name: string): string | undefined =>
  headers.find((_, at) => at % 2 === 1 && headers[at - 1]?.toLowerCase() === name);

/**
 * A message with a length is one frame. A body without one may be a stream of events that never ends, so each of its bursts
 * is a frame, unless it ends within a line.
 *
 * @returns undefined if the bytes are no valid HTTP
 */
export function httpStreamOf(bursts: readonly Burst[], { upgrades, requests }: Expectation): HttpStream | undefined {
  const [frames, heads]: [Frame[], HttpHead[]] = [[], []];
  let open: { readonly head: HttpHead; parts: Buffer[]; hasBegun: boolean } | undefined;
  let [end, answered] = [0, 0];
  const flush = (isCut = false): void => {
    if (open === undefined || (open.hasBegun && open.parts.length === 0)) return;
    const bytes = Buffer.concat(open.parts);
    frames.push(open.hasBegun ? { bytes, end, isCut } : { ...firstFrameOf(open.head, bytes), end, isCut });
    open = { head: open.head, parts: [], hasBegun: true };
  };
  using parser = httpParserOf(requests ? "response" : "request", {
    onHead(head) {
      heads.push(head);
      open = { head, parts: [], hasBegun: false };
      // A status below 200 is no final answer.
      return (head.status ?? 0) < 200 || requests?.[answered++]?.method !== "HEAD";
    },
    onBody: (part) => void open?.parts.push(Buffer.from(part)),
    onEnd() {
      flush();
      open = undefined;
    },
  });
  for (const [at, burst] of bursts.entries()) {
    end = burst.end;
    for (let { bytes } = burst; bytes.length > 0;) {
      const count = parser.read(bytes);
      if (!count) return undefined;
      bytes = bytes.subarray(count);
      if (upgrades && open === undefined && heads.at(-1)?.isUpgrade) {
        const rest = [...(bytes.length > 0 ? [{ bytes, end }] : []), ...bursts.slice(at + 1)];
        return { frames, heads, rest };
      }
    }
    if (open !== undefined && isStreamed(open.head) && endsEvent(open.parts.at(-1))) flush();
  }
  flush(open !== undefined && !endsWithConnection(open.head));
  return { frames, heads, rest: [] };
}

const isStreamed = (head: HttpHead): boolean =>
  (headerOf(head, "content-length") ?? headerOf(head, "content-encoding")) === undefined;

const endsWithConnection = (head: HttpHead): boolean =>
  (headerOf(head, "content-length") ?? headerOf(head, "transfer-encoding")) === undefined;

const endsEvent = (part: Buffer | undefined): boolean => part !== undefined && (part.at(-1) === 0x0a || !isText(part));

const decompressors = new Map<string, (bytes: Buffer, options: { maxOutputLength: number }) => Buffer>([
  ["gzip", unzipSync],
  ["deflate", unzipSync],
  ["br", brotliDecompressSync],
  ["zstd", zstdDecompressSync],
]);
export const inflatedBytesMax = 1 << 24;

function firstFrameOf(head: HttpHead, body: Buffer): Pick<Frame, "head" | "bytes"> {
  const { method, url, status, reason, headers } = head;
  const first = method === undefined ? `HTTP/1.1 ${status} ${reason}` : `${method} ${url} HTTP/1.1`;
  const lines = headers.flatMap((name, at) =>
    at % 2 === 0 && name.toLowerCase() !== "transfer-encoding" ? `${name}: ${headers[at + 1]}` : [],
  );
  const decompress = decompressors.get(headerOf(head, "content-encoding") ?? "");
  const bytes = decompress && inflated(() => decompress(body, { maxOutputLength: inflatedBytesMax }));
  return { head: [first, ...lines].join("\r\n"), bytes: bytes ?? body };
}

/** Returns undefined if the bytes are cut, damaged or too many. The report then shows their size. */
export function inflated(decompress: () => Buffer): Buffer | undefined {
  try {
    return decompress();
  } catch (error) {
    if (typeof Object(error).code === "string") return undefined;
    throw error;
  }
}
