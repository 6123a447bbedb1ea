/*
 * HTTP requests over HTTP/2 beside gRPC calls, and requests that ask for a change of protocol.
 */
import { type ClientHttp2Session, connect, type IncomingHttpHeaders } from "node:http2";
import { connect as connectPlain } from "node:net";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type RealCluster, startCluster } from "../../kit/real-members.ts";

const base64 = (text: string): string => Buffer.from(text).toString("base64");

describe("HTTP over HTTP/2", () => {
  let cluster: RealCluster;
  let session: ClientHttp2Session;
  beforeAll(async () => {
    cluster = await startCluster(1);
    await cluster.ready();
    session = connect(`http://127.0.0.1:${cluster.clientPorts[0]}`);
  });
  afterAll(async () => {
    session.close();
    await cluster.close();
  });

  const send = async (
    path: string,
    body?: string | Buffer,
    headers: { [name: string]: string } = {},
  ): Promise<{ head: IncomingHttpHeaders; body: string }> => {
    const stream = session.request({ ":method": body === undefined ? "GET" : "POST", ":path": path, ...headers });
    let head: IncomingHttpHeaders = {};
    stream.on("response", (received) => {
      head = received;
    });
    stream.end(body);
    const pieces: Buffer[] = [];
    for await (const piece of stream) pieces.push(piece);
    return { head, body: Buffer.concat(pieces).toString() };
  };

  test("probes, metrics and errors are answered as over HTTP/1.1", async () => {
    await expect.poll(async () => (await send("/version")).body).not.toContain("not_decided");
    for (const path of ["/version", "/health", "/readyz", "/nothing", "/v3/nothing", "//version"]) {
      const plain = await fetch(`http://127.0.0.1:${cluster.clientPorts[0]}${path}`, { redirect: "manual" });
      const { head, body } = await send(path);
      expect([path, head[":status"], head["content-type"], body]).toEqual([
        path,
        plain.status,
        plain.headers.get("content-type"),
        await plain.text(),
      ]);
    }
    expect((await send("/metrics")).body).toContain("etcd_server_has_leader 1");
    const headOnly = await send("/metrics", undefined, { ":method": "HEAD" });
    expect([headOnly.head[":status"], headOnly.body]).toEqual([200, ""]);
  });

  test("the JSON gateway takes bodies larger than the window and returns large responses", async () => {
    const value = base64("v".repeat(1_400_000));
    const put = await send("/v3/kv/put", JSON.stringify({ key: base64("large"), value }));
    expect([put.head[":status"], JSON.parse(put.body)]).toMatchObject([200, { header: {} }]);
    const range = await send("/v3/kv/range", JSON.stringify({ key: base64("large") }));
    expect(JSON.parse(range.body).kvs[0].value).toBe(value);
  });

  test("a watch and gRPC calls share the connection", async () => {
    const watch = session.request({ ":method": "POST", ":path": "/v3/watch" });
    const lines: string[] = [];
    watch.on("data", (piece: Buffer) => lines.push(piece.toString()));
    watch.write(JSON.stringify({ create_request: { key: base64("watched") } }));
    while (lines.length < 1) await new Promise((resolve) => setTimeout(resolve, 5));
    const call = await send("/etcdserverpb.Maintenance/Status", Buffer.alloc(5), {
      "content-type": "application/grpc",
    });
    expect(call.head).toMatchObject({ ":status": 200, "content-type": "application/grpc" });
    await send("/v3/kv/put", JSON.stringify({ key: base64("watched"), value: base64("1") }));
    while (lines.length < 2) await new Promise((resolve) => setTimeout(resolve, 5));
    expect(JSON.parse(lines[1] ?? "")).toMatchObject({ result: { events: [{ kv: { value: base64("1") } }] } });
    watch.close();
    const open = async () => /^etcd_debugging_mvcc_watch_stream_total (\d+)/m.exec((await send("/metrics")).body)?.[1];
    while ((await open()) !== "0");
  });

  /** Sends a request on a connection of its own, which the server closes after the response. */
  const answerTo = async (requestLine: string, headers: readonly string[], body: string): Promise<string> => {
    const socket = connectPlain({ port: cluster.clientPorts[0] ?? 0, host: "127.0.0.1" });
    const all = ["host: a", `content-length: ${body.length}`, ...headers];
    socket.write(`${requestLine}\r\n${all.join("\r\n")}\r\n\r\n${body}`);
    let text = "";
    for await (const piece of socket) text += piece;
    return text.replace(/^date: .*\r\n/im, "");
  };

  test.each(["h2c", "websocket", "TLS/1.0"])(
    "a request to change the protocol to %s is answered like one without it",
    async (protocol) => {
      const change = [`upgrade: ${protocol}`, "connection: close, upgrade, http2-settings", "http2-settings: AAMAAABk"];
      for (const [line, body] of [
        ["GET /version HTTP/1.1", ""],
        ["POST /v3/kv/range HTTP/1.1", protocol === "websocket" ? undefined : `{"key":"${base64("none")}"}`],
      ] as const) {
        // WebSockets exist below /v3.
        if (body === undefined) continue;
        const plain = await answerTo(line, ["connection: close"], body);
        expect(plain).toMatch(/^HTTP\/1.1 200 /);
        expect(await answerTo(line, change, body)).toBe(plain);
      }
    },
  );
});
