/*
 * The `fetch` of version 1 of the machine. Node's own sends other bytes at other
 * times, so these plans could lose their failures. Do not improve it.
 */
import { Agent, type IncomingMessage, request as send } from "node:http";

const redirectsMax = 20;
const withoutBody = [101, 103, 204, 205, 304];

interface Outgoing {
  readonly url: URL;
  readonly method: string;
  readonly body: Buffer;
}

/** @param onUnsupported receives what the client tries, but cannot do in virtual time */
export function releasedFetch(onUnsupported: (what: string) => void): typeof fetch {
  const agent = new Agent({ keepAlive: true });
  return async (input, init) => {
    const request = new Request(input, init);
    const { signal, redirect, method } = request;
    const headers = Object.fromEntries(request.headers);
    const exchange = ({ url, method, body }: Outgoing): Promise<IncomingMessage> =>
      new Promise((resolve, reject) => {
        if (url.protocol === "https:") onUnsupported("uses TLS, whose random numbers no seed reaches");
        // The request must stay reachable, because it follows the caller's signal only as long.
        send(url, { method, headers, agent, signal: request.signal }, resolve).on("error", reject).end(body);
      });
    let outgoing: Outgoing = { url: new URL(request.url), method, body: Buffer.from(await request.arrayBuffer()) };
    try {
      for (let redirects = 0; redirects <= redirectsMax; redirects++) {
        const incoming = await exchange(outgoing);
        const body = Buffer.concat(await incoming.toArray());
        const next = redirect === "manual" ? undefined : redirectOf(outgoing, incoming);
        if (next === undefined)
          return responseOf(incoming, body, { url: outgoing.url.href, redirected: redirects > 0 });
        if (redirect === "error") throw new Error("unexpected redirect");
        outgoing = next;
      }
      throw new Error("redirect count exceeded");
    } catch (cause) {
      throw request.signal.aborted ? signal.reason : new TypeError("fetch failed", { cause });
    }
  };
}

/** Source: the Fetch standard, "HTTP-redirect fetch". */
function redirectOf(sent: Outgoing, { statusCode = 0, headers: { location } }: IncomingMessage): Outgoing | undefined {
  if (location === undefined || ![301, 302, 303, 307, 308].includes(statusCode)) return undefined;
  const url = new URL(location, sent.url);
  const becomesGet = statusCode === 303 ? sent.method !== "HEAD" : statusCode < 303 && sent.method === "POST";
  return becomesGet ? { url, method: "GET", body: Buffer.alloc(0) } : { ...sent, url };
}

function responseOf(incoming: IncomingMessage, body: Buffer, origin: Pick<Response, "url" | "redirected">): Response {
  const { statusCode: status = 0, statusMessage: statusText = "", headersDistinct } = incoming;
  const headers = new Headers();
  for (const [name, values = []] of Object.entries(headersDistinct))
    for (const value of values) headers.append(name, value);
  const response = new Response(withoutBody.includes(status) ? null : new Uint8Array(body), {
    status,
    statusText,
    headers,
  });
  return Object.defineProperties(response, { url: { value: origin.url }, redirected: { value: origin.redirected } });
}
