/*
 * Keeps foreign web pages away from a member. Any page can make its browser send a request to localhost or into the
 * user's network, in two ways:
 *
 * - From its own origin. The browser names that in `Origin`, or marks a plain GET with `Sec-Fetch-Site`.
 * - By DNS rebinding: the page's host name resolves to the member's address, so the browser sees one origin. Only
 *   `Host` shows it. Other clients use any name too, such as that of a load balancer, so the test applies to browsers
 *   alone. TLS needs no test, because the member's certificate lacks the page's name.
 *
 * Source: Fetch Standard, CORS protocol and forbidden request headers; Fetch Metadata Request Headers.
 */
import type { IncomingHttpHeaders, IncomingMessage, RequestListener, ServerResponse } from "node:http";
import { isIP } from "node:net";
import { TLSSocket } from "node:tls";
import { sendText } from "./responses.ts";

export interface WebPolicy {
  /** Origins of the pages that may use the member; `*`: all. */
  readonly corsOrigins: readonly string[];
  /** Host names under which a browser may reach the member, beside addresses and localhost. */
  readonly ownHosts: readonly string[];
}

/** Refuses the requests of foreign pages, and lets the pages of `corsOrigins` read their responses. */
export function guardedFromPages(policy: WebPolicy, serve: RequestListener): RequestListener {
  return (request, response) => {
    const refusal = refusalOfPage(policy, request);
    if (refusal !== undefined) return sendText(response, 403, `${refusal}\n`);
    allowOrigin(policy.corsOrigins, request, response);
    serve(request, response);
  };
}

/** Returns why the request is refused; undefined if it does not come from a foreign page. */
export function refusalOfPage({ corsOrigins, ownHosts }: WebPolicy, request: IncomingMessage): string | undefined {
  const { headers, socket } = request;
  const { origin, host = "" } = headers;
  if (corsOrigins.includes("*") || (origin !== undefined && corsOrigins.includes(origin))) return undefined;
  if (origin === undefined ? isEmbedded(headers) : !origin.endsWith(`://${host}`))
    return `A page of ${origin ?? "another site"} may not use this member. Name its origin in --cors.`;
  if (!isFromBrowser(request) || socket instanceof TLSSocket || corsOrigins.includes(`http://${host}`))
    return undefined;
  const name = hostNameOf(host).toLowerCase();
  if (isIP(name) !== 0 || /(^|\.)localhost$/.test(name) || ownHosts.some((own) => own.toLowerCase() === name))
    return undefined;
  return `A browser may not reach this member as "${name}". Use its address, or name http://${host} in --cors.`;
}

/** Removes the port and the brackets from a `Host` header. */
export const hostNameOf = (host: string): string => host.replace(/:\d+$/, "").replace(/^\[|\]$/g, "");

/** An image, a script or a frame in a page of another origin. A link that the user follows opens a document. */
const isEmbedded = (headers: IncomingHttpHeaders): boolean =>
  /-site$/.test(String(headers["sec-fetch-site"])) && headers["sec-fetch-dest"] !== "document";

/**
 * A browser sends `Origin` with each request except GET and HEAD, so with each call of API v3. Libraries for WebSockets
 * send one too, but a page cannot change the `User-Agent` of a handshake. Firefox lets a page change that of a GET, but
 * the page cannot remove `Accept-Language`. Node's `fetch` sends that header too, and differs by writing `host` in lower case.
 */
const isFromBrowser = ({ method, headers, rawHeaders }: IncomingMessage): boolean =>
  ((method === "GET" || method === "HEAD") &&
    headers["accept-language"] !== undefined &&
    rawHeaders.includes("Host")) ||
  (headers.origin !== undefined && headers["sec-websocket-key"] === undefined) ||
  /^Mozilla\/.*(Gecko|WebKit)/.test(headers["user-agent"] ?? "");

function allowOrigin(
  allowed: readonly string[],
  { headers: { origin } }: IncomingMessage,
  response: ServerResponse,
): void {
  const granted = allowed.includes("*") ? "*" : allowed.find((each) => each === origin);
  if (granted === undefined) return;
  response.setHeader("access-control-allow-methods", "POST, GET, OPTIONS, PUT, DELETE");
  response.setHeader("access-control-allow-origin", granted);
  response.setHeader("access-control-allow-headers", "accept, content-type, authorization");
}
