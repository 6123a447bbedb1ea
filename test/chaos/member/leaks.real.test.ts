/*
 * A member with default flags shows nothing to a foreign web page or to a user without the right, and shows no password.
 */
import { execFile } from "node:child_process";
import { request as httpRequest } from "node:http";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { freePorts } from "../../../chaos/cluster/link/free-ports.ts";
import { builtProgram } from "../../kit/build.ts";
import { type RealCluster, startCluster } from "../../kit/real-members.ts";
import { waitUntil } from "../../kit/wait-until.ts";
import { WebSocketClient } from "../../kit/web-socket-client.ts";

type Headers = { readonly [name: string]: string };

let cluster: RealCluster;
let ports: { readonly client: number; readonly peer: number; readonly metrics: number };

beforeAll(async () => {
  const [metrics = 0] = await freePorts(1);
  const flags = [
    ...["--enable-v2", "--enable-pprof", "--bcrypt-cost=4", `--listen-metrics-urls=http://127.0.0.1:${metrics}`],
    ...["--discovery-password", "hush1", "-discovery-user=ann:hush2", "--discovery-proxy=http://ann:hush/3@proxy:1"],
  ];
  const shell = `ETCD_ROOT_PASSWORD=hush4 exec "${process.execPath}" "${builtProgram}" etcd "$@"`;
  cluster = await startCluster(1, flags, { shell });
  await cluster.ready();
  ports = { client: cluster.clientPorts[0] ?? 0, peer: cluster.peerPorts[0] ?? 0, metrics };
});
afterAll(() => cluster.close());

/** Starts a request. `text` grows as the response arrives. */
function begin(line: string, { headers = {} as Headers, body = {}, port = ports.client } = {}) {
  const [method, path] = line.split(" ");
  const seen = { status: 0, text: "", isEnded: false, allowedOrigin: undefined as string | undefined };
  const request = httpRequest({ host: "127.0.0.1", port, method, path, headers, agent: false }, (response) => {
    seen.status = response.statusCode ?? 0;
    seen.allowedOrigin = response.headers["access-control-allow-origin"];
    response.on("data", (piece: Buffer) => (seen.text += piece)).on("end", () => (seen.isEnded = true));
  });
  onTestFinished(() => void request.on("error", () => {}).destroy());
  request.end(method === "POST" ? JSON.stringify(body) : undefined);
  return seen;
}

async function send(...call: Parameters<typeof begin>): Promise<ReturnType<typeof begin>> {
  const seen = begin(...call);
  await waitUntil(() => seen.isEnded, call[0]);
  return seen;
}

describe("a web page", () => {
  const routes = ["POST /v3/kv/deleterange", "OPTIONS /v3/kv/put", "PUT /v2/keys/k", "GET /v2/keys", "GET /debug/vars"];
  const host = "shop.example:2379";
  const browser = { "user-agent": "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0" };
  const encodings = { "accept-encoding": "gzip, deflate" };

  test.each<[string, Headers]>([
    ["of another origin", { origin: "https://shop.example", "content-type": "text/plain" }],
    ["in a sandbox", { origin: "null" }],
    ["that embeds a route", { "sec-fetch-site": "cross-site", "sec-fetch-dest": "script" }],
    ["whose name was rebound", { host, origin: `http://${host}` }],
    ["that sends no origin to a rebound name", { host, ...browser }],
  ])("%s is refused on each port", async (_name, headers) => {
    const answers = await Promise.all([
      ...routes.map((line) => send(line, { headers })),
      send("GET /members", { headers, port: ports.peer }),
      send("GET /metrics", { headers, port: ports.metrics }),
    ]);
    for (const answer of answers)
      expect(answer).toMatchObject({ status: 403, text: expect.stringContaining("--cors"), allowedOrigin: undefined });
  });

  test("that changes its User-Agent is refused under a rebound name", async () => {
    const headers = { Host: host, "User-Agent": "node", "Accept-Language": "" };
    expect(await send("GET /debug/vars", { headers })).toMatchObject({ status: 403 });
  });

  test.each<[string, Headers]>([
    ["curl", { host, "user-agent": "curl/8.14.1" }],
    ["Python", { host, "user-agent": "python-requests/2.32", ...encodings }],
    ["PowerShell", { host, "user-agent": "Mozilla/5.0 (Windows NT 10.0) PowerShell/7.5", ...encodings }],
    ["a browser at localhost", { host: "localhost:2379", origin: "http://localhost:2379", ...browser }],
    ["a browser at an address", { host: "[::1]:2379", ...browser }],
    ["a link from another site", { "sec-fetch-site": "cross-site", "sec-fetch-dest": "document", ...browser }],
  ])("is not mistaken for %s", async (_name, headers) => {
    expect(await send("GET /health", { headers })).toMatchObject({ status: 200, allowedOrigin: undefined });
    expect(await send("POST /v3/kv/range", { headers, body: { key: "YQ" } })).toMatchObject({ status: 200 });
  });

  test("is not mistaken for Node's fetch and WebSocket under any host name", async () => {
    const script = `
      const dns = require("node:dns");
      const { lookup } = dns;
      dns.lookup = (_name, options, done) => lookup("127.0.0.1", options, done);
      const base = "://etcd.example:${ports.client}";
      new WebSocket("ws" + base + "/v3/watch").onopen = async () => {
        const range = await fetch("http" + base + "/v3/kv/range", { method: "POST", body: '{"key":"YQ"}' });
        console.log(range.status, (await fetch("http" + base + "/health")).status);
        process.exit();
      };`;
    // An empty environment names no proxy.
    const { stdout } = await promisify(execFile)(process.execPath, ["-e", script], { env: {} });
    expect(stdout).toBe("200 200\n");
  });

  test.each([
    ["another origin", 403, "Origin: https://shop.example\r\n"],
    ["a rebound name", 403, `Origin: http://x\r\nUser-Agent: ${browser["user-agent"]}\r\n`],
    ["a library that names the member as its origin", 101, "Origin: http://x\r\n"],
  ])("a WebSocket from %s gets %i", async (_name, status, headers) => {
    const client = new WebSocketClient(ports.client, "/v3/watch", btoa("0123456789abcdef"), headers);
    onTestFinished(() => void client.socket.destroy());
    await waitUntil(() => client.received.includes("\r\n\r\n"), "the handshake is answered");
    expect(client.answer.head).toContain(`HTTP/1.1 ${status}`);
  });
});

test("the log and the command lines show no password", async () => {
  const pages = [await send("GET /debug/vars"), await send("GET /debug/pprof/cmdline")];
  for (const text of [cluster.members[0]?.log, ...pages.map((page) => page.text)]) {
    expect(text).toMatch(/password\W+xxxxx\W+discovery-user=ann:xxxxx.*http:\/\/ann:xxxxx@proxy:1/);
    expect(text).not.toContain("hush");
  }
});

test("the streams of a deleted user end, and get no later value", async () => {
  const post = async (path: string, body: object, headers: Headers = {}): Promise<string> => {
    const { status, text } = await send(`POST /v3/${path}`, { body, headers });
    expect(status, text).toBe(200);
    return text;
  };
  for (const name of ["root", "eve"]) {
    await post("auth/user/add", { name, password: "pw" });
    await post("auth/user/grant", { user: name, role: "root" });
  }
  await post("auth/enable", {});
  const login = async (name: string): Promise<Headers> => ({
    authorization: JSON.parse(await post("auth/authenticate", { name, password: "pw" })).token,
  });
  const [root, headers] = [await login("root"), await login("eve")];
  const write = async (value: string): Promise<void> => {
    await post("kv/put", { key: btoa("k/1"), value: btoa(value) }, root);
    await send(`PUT /v2/keys/k?value=${btoa(value)}`, { headers: root });
  };
  await write("old");
  const watch = begin("POST /v3/watch", { headers, body: { create_request: { key: btoa("k/1"), start_revision: 1 } } });
  const observe = begin("POST /v3/election/observe", { headers, body: { name: btoa("k") } });
  const ofV2 = begin("GET /v2/keys/k?wait=true&stream=true&waitIndex=1", { headers });
  const streams = [watch, observe, ofV2];
  await waitUntil(() => streams.every(({ text }) => text.includes(btoa("old"))), "each stream has the old value");
  await post("auth/user/delete", { name: "eve" }, root);
  await write("new");
  await waitUntil(() => watch.text.includes('"canceled":true') && observe.isEnded && ofV2.isEnded, "the streams end");
  expect(watch.text).toContain("permission denied");
  for (const { text } of streams) expect(text).not.toContain(btoa("new"));
});
