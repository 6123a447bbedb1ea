/*
 * Reads the body of an HTTP request, and the fields of its form and URL.
 */
import type { IncomingMessage } from "node:http";
import { unescape as percentDecoded } from "node:querystring";
import { KeyError } from "./errors.ts";

/** @throws KeyError if the body is too large or incomplete */
export function readBody(request: IncomingMessage, bytesMax: number): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const pieces: Buffer[] = [];
    let sizeBytes = 0;
    const incomplete = (): void => reject(new KeyError("invalidForm", "the body is incomplete"));
    if (request.destroyed) incomplete();
    request.on("data", (piece: Buffer) => {
      sizeBytes += piece.length;
      if (sizeBytes <= bytesMax) pieces.push(piece);
      else reject(new KeyError("invalidForm", `the body exceeds ${bytesMax} bytes; see --max-request-bytes`));
    });
    request.once("close", incomplete);
    request.once("end", () => {
      request.off("close", incomplete);
      resolve(Buffer.concat(pieces));
    });
  });
}

/** Returns the fields of the body, then those of the URL. The first field of a name counts. @throws KeyError */
export function formOf({ method, headers }: IncomingMessage, url: URL, body: Buffer): URLSearchParams {
  const type = headers["content-type"] ?? "";
  const hasBody = (method === "PUT" || method === "POST") && body.length > 0;
  // etcd ignores such a body, and stores an empty value.
  if (hasBody && !/^application\/x-www-form-urlencoded\b/i.test(type)) {
    throw new KeyError("invalidForm", `the body has the type "${type}"; send application/x-www-form-urlencoded`);
  }
  const text = `${hasBody ? body.toString() : ""}&${url.search.slice(1)}`;
  const invalid = /%(?![0-9a-f]{2})[^&]{0,2}/i.exec(text)?.[0];
  if (invalid !== undefined) throw new KeyError("invalidForm", `invalid URL escape "${invalid}"`);
  return new URLSearchParams(text);
}

/** Returns the key in a URL below /v2/keys; undefined for other URLs. */
export function keyOf({ pathname }: URL): string | undefined {
  const match = /^\/v2\/keys(\/.*)?$/.exec(pathname);
  return match === null ? undefined : percentDecoded(match[1] ?? "/");
}

/** Returns the URLs in a body for /v2/members; undefined if it has another form. */
export function peerUrlsOf(body: Buffer): readonly string[] | undefined {
  try {
    const urls: unknown = JSON.parse(body.toString())?.peerURLs;
    return Array.isArray(urls) && urls.length > 0 && urls.every((url) => typeof url === "string") ? urls : undefined;
  } catch {
    return undefined;
  }
}
