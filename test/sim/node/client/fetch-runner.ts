/*
 * Makes the same calls with Node's `fetch` and with the short way, against a real server on loopback. It prints what the
 * client and the server have seen of each. It is a process of its own, so that each release of Node can run it.
 */

import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import { inspect } from "node:util";
import { gzipSync } from "node:zlib";
import { shortFetch } from "../../../../sim/node/client/client-short-fetch.ts";
import { fetchInternals } from "../../../../sim/node/internals/fetch.ts";

const reply = (status: string, body: string, headers = ""): string =>
  `HTTP/1.1 ${status}\r\n${headers}Content-Length: ${body.length}\r\n\r\n${body}`;
const redirect = (status: number): string => reply(`${status} Moved`, "", "Location: /text\r\n");

/** By the first part of the path. Each character is a byte. */
const replies: Record<string, string | ((socket: Socket) => unknown)> = {
  text: reply(
    "200 Fine",
    '\xef\xbb\xbf{"a":"\xc3\xa9\xff"}',
    "Set-Cookie: a\r\nSet-Cookie: b\r\nContent-Type: a/b\r\n",
  ),
  empty: reply("200 OK", ""),
  refused: reply("503 ", "not the leader"),
  odd: reply("799 Odd", "x"),
  none: "HTTP/1.1 204 No Content\r\n\r\n",
  hinted: `HTTP/1.1 103 Early Hints\r\nLink: a\r\n\r\n${reply("200 OK", "x")}`,
  chunked: "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n1\r\nb\r\n0\r\n\r\n",
  zipped: reply("200 OK", gzipSync("zipped").toString("latin1"), "Content-Encoding: gzip\r\n"),
  large: reply("200 OK", "x".repeat(300_000)),
  found: redirect(302),
  temporary: redirect(307),
  login: reply("401 Unauthorized", "log in"),
  proxy: reply("407 Proxy", ""),
  misdirected: reply("421 Misdirected", "elsewhere"),
  garbage: "no HTTP\r\n\r\n",
  stalled: "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\na",
  cut: (socket) => socket.end("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\na"),
  closed: (socket) => socket.end(),
  silent: (socket) => server.emit("silent", socket),
};

let received: string[] = [];
const server = createServer((socket) => {
  let request = "";
  socket.setEncoding("latin1").on("error", () => socket.destroy());
  socket.on("data", (text) => {
    request += text;
    const bodyAt = request.indexOf("\r\n\r\n") + 4;
    if (bodyAt < 4 || request.length < bodyAt + Number(/content-length: (\d+)/.exec(request)?.[1] ?? 0)) return;
    const answer = replies[/\/(\w+)/.exec(request)?.[1] ?? ""] ?? "";
    received.push(request);
    request = "";
    if (typeof answer === "string") socket.write(answer, "latin1");
    else answer(socket);
  });
}).listen(0, "127.0.0.1");
await once(server, "listening");
const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;

type Get = (path: string, init?: RequestInit) => Promise<Response>;

const errorOf = (error: unknown): unknown =>
  error instanceof Error ? [error.constructor.name, error.name, error.message, errorOf(error.cause)] : error;
const attempt = async (work: () => unknown): Promise<unknown> => {
  try {
    return await work();
  } catch (error) {
    return { error: errorOf(error) };
  }
};

async function seenOf(response: Response): Promise<unknown> {
  const { status, statusText, ok, url, type, redirected, headers, bodyUsed } = response;
  const kind = [response instanceof Response, response.constructor.name, String(response)];
  const text = await attempt(async () => (await response.text()).slice(-100));
  return [status, statusText, ok, url, type, redirected, [...headers], kind, bodyUsed, text, response.bodyUsed];
}

const requests: Record<string, RequestInit> = {
  post: { method: "POST", body: "é\ud800" },
  "empty body": { method: "PUT", body: "" },
  "put without a body": { method: "PUT" },
  "patch without a body": { method: "PATCH" },
  "delete with a body": { method: "DELETE", body: "a" },
  "own headers": { method: "POST", body: "{}", headers: { "Content-Type": "a/b", Accept: "c", "X-Id": "1 2" } },
  "own defaults": { headers: { "Accept-Encoding": "identity", "user-agent": "me", Referer: "http://a/" } },
  "one header twice": { headers: { a: "1", A: " 2" } },
  "interpreted headers": { headers: { host: "other", "if-match": "1", range: "bytes=1-" } },
  "get with a body": { body: "a" },
  "lower case": { method: "post", body: "a" },
};

const uses: Record<string, (response: Response) => unknown> = {
  json: (response) => response.json(),
  bytes: async (response) => [...new Uint8Array(await response.arrayBuffer())],
  blob: async (response) => (await response.blob()).type,
  form: (response) => response.formData(),
  stream: async (response) => [await new Response(response.body).text(), response.bodyUsed],
  cancel: async (response) => [await response.body?.cancel(), await seenOf(response)],
  clone: async (response) => [await seenOf(response.clone()), await seenOf(response)],
  twice: async (response) => [await response.text(), await seenOf(response), response.body?.locked],
  "late clone": async (response) => [await response.text(), response.clone()],
  inspected: (response) => inspect(response, { depth: 0 }),
  cookies: (response) => response.headers.getSetCookie(),
  "changed header": (response) => response.headers.set("a", "b"),
};

// Node's own members refuse an object of another class, so one that is left out shows as a difference.
for (const name of Object.getOwnPropertyNames(Response.prototype).filter((each) => each !== "constructor"))
  uses[`the member ${name}`] = async (response) => {
    const member: unknown = Reflect.get(response, name);
    const result: unknown = await (typeof member === "function" ? member.call(response) : member);
    if (!(result instanceof ReadableStream)) return Object.prototype.toString.call(result);
    let text = "";
    for await (const chunk of result) text += Buffer.from(chunk).toString();
    return [text, response.bodyUsed];
  };

const cases: Record<string, (get: Get) => Promise<unknown>> = {
  query: async (get) => [await seenOf(await get("text?a=é b")), await seenOf(await get("text?"))],
  fragment: async (get) => seenOf(await get("text#a")),
  "abort before the response": async (get) => {
    const controller = new AbortController();
    const call = attempt(() => get("silent", { signal: controller.signal }));
    const [socket] = await once(server, "silent");
    controller.abort(new RangeError("too late"));
    return [await call, await once(socket, "close")];
  },
  "abort before the request": (get) => get("text", { signal: AbortSignal.abort() }),
};
for (const name of Object.keys(replies).filter((each) => each !== "silent" && each !== "stalled")) {
  cases[name] = async (get) => seenOf(await get(name));
  cases[`${name} after a post`] = async (get) => seenOf(await get(name, requests["own headers"]));
}
for (const [name, init] of Object.entries(requests)) cases[name] = async (get) => seenOf(await get("text", init));
for (const [name, use] of Object.entries(uses))
  for (const path of ["text", "empty"]) cases[`${name} of ${path}`] = async (get) => use(await get(path));
for (const path of ["text", "stalled"])
  cases[`abort before the body of ${path}`] = async (get) => {
    const controller = new AbortController();
    const response = await get(path, { signal: controller.signal });
    await delay(1);
    controller.abort(new RangeError("too late"));
    return seenOf(response);
  };

const { Pool, use } = fetchInternals();
const pool = new Pool({});
use(pool);
let ofNode = 0;
const counting: typeof fetch = (...given) => {
  ofNode++;
  return fetch(...given);
};
const short = shortFetch(counting, () => pool);
await (await short(`${origin}/text`)).text();

async function outcomesOf(own: typeof fetch): Promise<Record<string, unknown>> {
  const outcomes: Record<string, unknown> = {};
  for (const [name, work] of Object.entries(cases)) {
    received = [];
    outcomes[name] = [await attempt(() => work((path, init) => own(`${origin}/${path}`, init))), [...received]];
  }
  return outcomes;
}

const result = { node: await outcomesOf(fetch), short: await outcomesOf(short) };
ofNode = 0;
await short(`${origin}/text`, { ...requests["own headers"], signal: AbortSignal.timeout(60_000) });
process.stdout.write(JSON.stringify({ ...result, isShort: ofNode === 0 }), () => process.exit());
