/*
 * A short way through `fetch` for the usual call of a client: a plain request, whose small response arrives at once.
 * Node's `fetch` would spend most of its time on streams and on copies of the request. The call still uses Node's pool
 * and sends the same bytes. Node's `fetch` makes each other request, and takes over at each other response.
 */

import { getMaxListeners, setMaxListeners } from "node:events";
import { Exchange, type PoolRequest, type ResponseHead } from "../internals/exchange.ts";
import type { Dispatcher } from "../internals/fetch.ts";
import { WholeResponse } from "./client-response.ts";

const plainOptions = new Set(["method", "headers", "body", "signal"]);
const plainMethods = new Set(["GET", "POST", "PUT", "PATCH", "DELETE"]);
/** Names that are not plain, and headers that `fetch` or its pool interprets. */
const specialName =
  /[^\w-]|^(?:[\d_]|$|if-|sec-|(?:host|connection|keep-alive|upgrade|expect|range|origin|set-cookie|content-length|transfer-encoding)$)/i;
const plainValue = /^[!-~](?:[ -~]*[!-~])?$/;
/** In the order in which `fetch` adds them. */
const usualHeaders = Object.entries({
  accept: "*/*",
  "accept-language": "*",
  "sec-fetch-mode": "cors",
  "user-agent": "node",
  "accept-encoding": "gzip, deflate",
});
/** Redirects, responses without a body, and those at which `fetch` tries again or fails. */
const specialStatuses = new Set([204, 205, 301, 302, 303, 304, 307, 308, 401, 407, 421]);
/** As Node's `fetch` does, so that a signal with many calls causes no warning. */
const listeners = { usualMax: 10, raisedMax: 1_500 };

/** @param poolOf returns undefined while `fetch` does not use the client's own pool */
export function shortFetch(nodeFetch: typeof fetch, poolOf: () => Dispatcher | undefined): typeof fetch {
  /** Node's `fetch` has reached these, so it does not refuse their ports. */
  const origins = new Set<string>();
  return async (...given) => {
    const [input, init = {}] = given;
    const url = plainUrlOf(input);
    const pool = poolOf();
    const request = url && pool && origins.has(url.origin) ? plainRequestOf(url, init) : undefined;
    if (url === undefined || pool === undefined || request === undefined) {
      const response = await nodeFetch(...given);
      if (url !== undefined) origins.add(url.origin);
      return response;
    }
    // The caller may change its options meanwhile.
    const options = { ...init, headers: Object.assign({}, init.headers) };
    const { signal = null } = options;
    const { promise: settled, resolve: settle } = Promise.withResolvers<void>();
    const exchange = new Exchange(pool, request, settle);
    const stopListening = listen(signal, () => {
      exchange.abort(signal?.reason);
      settle();
    });
    await settled;
    const { head, chunks, isComplete, failure } = exchange;
    const handedOver = (own: AbortSignal | null): Promise<Response> =>
      nodeFetch(url, { ...options, signal: own, dispatcher: exchange.handOver(stopListening) });
    if (head !== undefined && !signal?.aborted && !(isComplete && isPlain(head))) return handedOver(signal);
    stopListening();
    signal?.throwIfAborted();
    if (head === undefined) throw new TypeError("fetch failed", failure);
    const aborted = async (): Promise<Response> => {
      const controller = new AbortController();
      const response = await handedOver(controller.signal);
      controller.abort(signal?.reason);
      return response;
    };
    return new WholeResponse({ url: url.href, head, bytes: Buffer.concat(chunks), signal, aborted });
  };
}

/** Releases of Node differ in what they send for an empty query. */
function plainUrlOf(input: unknown): URL | undefined {
  const text = input instanceof URL ? input.href : input;
  const url = typeof text === "string" && /^http:\/\/[^#@]*[^#@?\s]$/.test(text) ? URL.parse(text) : null;
  return url ?? undefined;
}

const isPlainObject = (value: unknown): value is object =>
  typeof value === "object" && value !== null && Object.getPrototypeOf(value) === Object.prototype;

function plainRequestOf({ origin, pathname, search }: URL, init: RequestInit): PoolRequest | undefined {
  if (!isPlainObject(init) || !Object.keys(init).every((name) => plainOptions.has(name))) return undefined;
  const { method = "GET", headers: given = {}, body = null, signal = null } = init;
  if (!plainMethods.has(method) || !isPlainObject(given)) return undefined;
  if (body !== null && (typeof body !== "string" || method === "GET")) return undefined;
  if (signal !== null && (!(signal instanceof AbortSignal) || signal.aborted)) return undefined;
  const headers: Record<string, string> = {};
  const names = new Set<string>();
  for (const [name, value] of Object.entries(given)) {
    if (specialName.test(name) || names.has(name.toLowerCase())) return undefined;
    if (typeof value !== "string" || !plainValue.test(value)) return undefined;
    names.add(name.toLowerCase());
    headers[name] = value;
  }
  if (body !== null && !names.has("content-type")) headers["content-type"] = "text/plain;charset=UTF-8";
  for (const [name, value] of usualHeaders) if (!names.has(name)) headers[name] = value;
  return { origin, path: pathname + search, method, headers, body: body === null ? null : Buffer.from(body) };
}

const encoding = "content-encoding";

const isPlain = ({ status, rawHeaders }: ResponseHead): boolean =>
  !specialStatuses.has(status) &&
  !rawHeaders.some((name) => name.length === encoding.length && name.toString("latin1").toLowerCase() === encoding);

/** Returns the function that ends it. */
function listen(signal: AbortSignal | null, onAbort: () => void): () => void {
  if (!signal) return () => undefined;
  if (getMaxListeners(signal) === listeners.usualMax) setMaxListeners(listeners.raisedMax, signal);
  signal.addEventListener("abort", onAbort);
  return () => signal.removeEventListener("abort", onAbort);
}
