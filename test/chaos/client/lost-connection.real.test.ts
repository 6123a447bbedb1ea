/*
 * Connections that stop answering. The server answers each unary call and each watch request with an empty message.
 */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createSecureServer, type Http2Session, type ServerHttp2Stream } from "node:http2";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { setTimeout as pause } from "node:timers/promises";
import { credentials } from "@grpc/grpc-js";
import { expect, onTestFinished, test, vi } from "vitest";
import { silenceMin } from "../../../chaos/client/channel.ts";
import { EtcdClient } from "../../../chaos/client/client.ts";
import { withCorrectedConnector } from "../../../chaos/client/tls-connector.ts";
import { Transport } from "../../../chaos/client/transport.ts";
import { streamCalls, unaryCalls } from "../../../core/wire/calls.ts";
import { Authority } from "../../kit/certificates.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { waitUntil } from "../../kit/wait-until.ts";

const emptyMessage = Buffer.alloc(5);
const neverAnswered = "/test/Hang";

async function connectedClient() {
  const authority = await Authority.create(temporaryFolder({}));
  const { certFile, keyFile } = await authority.issue("server", { hosts: ["127.0.0.1"] });
  const server = createSecureServer({ cert: readFileSync(certFile), key: readFileSync(keyFile) });
  const seen = { sockets: [] as Socket[], sessions: [] as Http2Session[], lastSession: -1, isPaused: false };
  server.on("session", (session) => seen.sessions.push(session));
  server.on("stream", (stream: ServerHttp2Stream, { ":path": path }) => {
    // The client cancels calls.
    stream.on("error", () => undefined);
    if (path === neverAnswered) return;
    seen.lastSession = stream.session ? seen.sessions.indexOf(stream.session) : -1;
    stream.respond({ "content-type": "application/grpc" }, { waitForTrailers: true });
    stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" }));
    stream.on("data", () => stream.write(emptyMessage)).on("end", () => stream.end());
  });
  const relay = createServer((socket) => {
    seen.sockets.push(socket);
    const onward = connect((server.address() as AddressInfo).port, "127.0.0.1");
    socket.on("error", () => onward.destroy()).on("close", () => onward.destroy());
    onward.on("error", () => socket.destroy());
    if (!seen.isPaused) socket.pipe(onward).pipe(socket);
  });
  await Promise.all([server, relay].map((it) => once(it.listen(0, "127.0.0.1"), "listening")));
  const transport = new Transport({ cacert: authority.caFile, insecureTransport: false, insecureSkipTlsVerify: false });
  const reached = transport.reach(`127.0.0.1:${(relay.address() as AddressInfo).port}`);
  const client = new EtcdClient({ endpoint: reached.target, credentials: reached.credentials });
  vi.useFakeTimers({ toFake: ["performance"] });
  onTestFinished(() => {
    vi.useRealTimers();
    client.close();
    for (const socket of seen.sockets) socket.destroy();
    relay.close();
    server.close();
  });
  const call = async () => (await client.callBytes(unaryCalls.status.path, Buffer.of()).result).type;
  const timeOut = async (times: number): Promise<void> => {
    for (let count = 0; count < times; count++) {
      vi.advanceTimersByTime(silenceMin.ms);
      const { result } = client.callBytes(neverAnswered, Buffer.of(), { timeoutMs: 5 });
      expect(await result).toMatchObject({ code: "DEADLINE_EXCEEDED" });
    }
  };
  expect(await call()).toBe("bytes");
  return { client, seen, call, timeOut };
}

test("a client that writes twice to a reset TLS connection notices the loss, and connects again", async () => {
  const { client, seen, call } = await connectedClient();
  const stream = client.open(streamCalls.watch.path);
  const ended = once(stream, "error");
  const hanging = [1, 2, 3].map(() => client.callBytes(neverAnswered, Buffer.of()));
  await call();
  await pause(0);
  seen.sockets[0]?.resetAndDestroy();
  // Each cancellation makes the session write at once, before the event loop polls the socket again.
  for (const { cancel } of hanging) {
    void call();
    await new Promise(process.nextTick);
    cancel();
    await new Promise(process.nextTick);
  }
  await ended;
  expect([await call(), seen.lastSession]).toEqual(["bytes", 1]);
});

test("a connection whose calls keep timing out is replaced, and stays open until its last stream ends", async () => {
  const { client, seen, call, timeOut } = await connectedClient();
  const stream = client.open(streamCalls.watch.path);
  await timeOut(silenceMin.timeouts);
  await waitUntil(() => seen.sessions[1]?.pendingSettingsAck === false, "the second connection is ready");
  expect([await call(), seen.lastSession]).toEqual(["bytes", 1]);
  stream.write(Buffer.of());
  await once(stream, "data");
  stream.resume().end();
  await waitUntil(() => seen.sockets[0]?.destroyed === true, "the first connection is closed");
});

test("a handshake that hangs after a failed one is replaced", async () => {
  const { seen, call } = await connectedClient();
  seen.isPaused = true;
  for (const count of [1, 2]) {
    seen.sockets.at(-1)?.resetAndDestroy();
    await waitUntil(() => {
      void call();
      return seen.sockets.length > count;
    }, "a further connection");
  }
  seen.isPaused = false;
  await waitUntil(async () => {
    vi.advanceTimersByTime(silenceMin.ms);
    return (await call()) === "bytes";
  }, "an answer");
  expect(seen.sockets).toHaveLength(4);
});

test("the calls stay on their connection while the server answers no new one, as during a pause", async () => {
  const { seen, call, timeOut } = await connectedClient();
  seen.isPaused = true;
  await timeOut(3 * silenceMin.timeouts);
  await waitUntil(() => seen.sockets.length > 1, "a second connection is tried");
  expect([await call(), seen.lastSession, seen.sockets.length]).toEqual(["bytes", 0, 2]);
});

test("timeouts between answers replace no connection", async () => {
  const { seen, call, timeOut } = await connectedClient();
  for (let round = 0; round < 3; round++) {
    await timeOut(silenceMin.timeouts - 1);
    await call();
  }
  expect(seen.sockets).toHaveLength(1);
});

test("the credentials of a grpc-js without the internal connector stay as they are", () => {
  const secure = Object.assign(credentials.createSsl(), { _createSecureConnector: undefined as unknown });
  expect(withCorrectedConnector(secure)._createSecureConnector).toBeUndefined();
});
