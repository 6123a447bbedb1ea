/*
 * Connections of the gRPC server: keep-alive pings, shutdown, and the memory of unread responses.
 */
import { type ClientHttp2Session, connect as connectHttp2 } from "node:http2";
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import type { CallTarget } from "../../../../chaos/member/calls/call-router.ts";
import { stalledMs, UnsentAnswers } from "../../../../chaos/member/calls/unsent-answers.ts";
import { resourceLimits } from "../../../../chaos/member/grpc/resource-quota.ts";
import { GrpcTransport } from "../../../../chaos/member/grpc/transport.ts";
import { number32 } from "../../../../core/wire/http2/frames.ts";
import { framed } from "../../../../core/wire/http2/messages.ts";
import { rangePath } from "../../../kit/flood-calls.ts";
import { FloodClient } from "../../../kit/flood-client.ts";
import { waitUntil } from "../../../kit/wait-until.ts";

let server: Server | undefined;
afterEach(() => server?.close());

const limits = {
  ...{ requestBytesMax: 1_000, concurrentCallsMax: 100, certificateUsers: false },
  ...{ keepaliveIntervalMs: 0, keepaliveTimeoutMs: 50, keepaliveLeastMs: 5_000 },
};

async function listen(transport: GrpcTransport): Promise<number> {
  server = createServer((socket) => transport.accept(socket));
  await new Promise<void>((resolve) => server?.listen(0, "127.0.0.1", resolve));
  return (server.address() as AddressInfo).port;
}

/** Accepts every call and never answers; `givenUp` counts cancelled calls. */
function silentTarget() {
  const counts = { taken: 0, givenUp: 0 };
  const target: CallTarget = {
    unary() {
      counts.taken += 1;
      return () => {
        counts.givenUp += 1;
      };
    },
    open: () => undefined,
  };
  return { counts, target };
}

/** Returns a client whose connection the server knows: the first call proves it. */
async function known(port: number): Promise<ClientHttp2Session> {
  const session = connectHttp2(`http://127.0.0.1:${port}`);
  session.on("error", () => {});
  const stream = session.request({
    ...{ ":method": "POST", ":path": "/grpc.health.v1.Health/Check", "content-type": "application/grpc" },
  });
  stream.resume();
  stream.end(framed(new Uint8Array(0)));
  await new Promise((resolve) => stream.once("close", resolve));
  return session;
}

const closed = (socket: Socket): Promise<void> => new Promise((resolve) => socket.once("close", () => resolve()));

test("a connection that does not answer pings is closed", async () => {
  const transport = new GrpcTransport(silentTarget().target, { ...limits, keepaliveIntervalMs: 50 });
  const socket = connect(await listen(transport), "127.0.0.1");
  const gone = closed(socket);
  // Preface, settings and a request with GET, http and /. The client then reads everything and sends nothing.
  const settings = Buffer.from([0, 0, 0, 4, 0, 0, 0, 0, 0]);
  const request = Buffer.from([0, 0, 3, 1, 5, 0, 0, 0, 1, 0x82, 0x86, 0x84]);
  socket.write(Buffer.concat([transport.preface, settings, request]));
  socket.resume();
  await gone;
  await transport.stop(0);
});

test("pings that are answered keep a connection", async () => {
  const transport = new GrpcTransport(silentTarget().target, {
    ...limits,
    keepaliveIntervalMs: 20,
    keepaliveTimeoutMs: 60_000,
  });
  const session = await known(await listen(transport));
  let pings = 0;
  await new Promise<void>((resolve) => {
    session.on("ping", () => {
      pings += 1;
      if (pings === 5) resolve();
    });
  });
  expect(session.destroyed).toBe(false);
  session.close();
  await transport.stop(0);
});

test("shutdown does not wait for idle connections", async () => {
  const transport = new GrpcTransport(silentTarget().target, limits);
  const idle = await known(await listen(transport));
  const startedMs = performance.now();
  const gone = closed(idle.socket);
  await transport.stop(60_000);
  await gone;
  expect(performance.now() - startedMs).toBeLessThan(30_000);
});

test("shutdown cancels calls in progress after the grace period", async () => {
  const { counts, target } = silentTarget();
  const transport = new GrpcTransport(target, limits);
  const session = connectHttp2(`http://127.0.0.1:${await listen(transport)}`);
  session.on("error", () => {});
  const stream = session.request({
    ...{ ":method": "POST", ":path": "/etcdserverpb.KV/Range", "content-type": "application/grpc" },
  });
  stream.on("error", () => {});
  stream.end(framed(new Uint8Array(3)));
  while (counts.taken === 0) await new Promise((resolve) => setTimeout(resolve, 5));
  const gone = closed(session.socket);
  await transport.stop(50);
  await gone;
  expect(counts).toEqual({ taken: 1, givenUp: 1 });
});

/** A request is a size, and its response has so many bytes. They are never written, so they take no memory. */
const sizedTarget = (unsent: UnsentAnswers): CallTarget => ({
  unary(_path, request, _options, { answer }) {
    answer(new Uint8Array(Buffer.from(request).readUInt32BE(0)), unsent);
    return () => {};
  },
  open: () => undefined,
});

/** A client that reads only the beginning of each response. */
async function slowReader(streamWindowBytes = 2 * 1024 * 1024) {
  const transport = new GrpcTransport(sizedTarget(new UnsentAnswers(resourceLimits.bytesMax)), {
    ...limits,
    requestBytesMax: 1_000_000,
  });
  const client = new FloodClient(await listen(transport), { streamWindowBytes });
  onTestFinished(() => transport.stop(0));
  const requestOf = (responseBytes: number, requestBytes = 4): Buffer => {
    const request = Buffer.alloc(requestBytes);
    request.writeUInt32BE(responseBytes);
    return request;
  };
  return {
    client,
    begin: (responseBytes: number) => client.call(rangePath, requestOf(responseBytes)),
    statusOf: async (responseBytes: number, requestBytes?: number) =>
      (await client.unary(rangePath, requestOf(responseBytes, requestBytes))).status,
  };
}

test("a response above the limit of memory does not fail the small calls of its connection", async () => {
  const { client, begin, statusOf } = await slowReader();
  const large = begin(2 * resourceLimits.bytesMax);
  expect(await statusOf(10)).toBe(0);
  expect(await statusOf(1_500_000)).toBe(0);
  // This request arrives in several frames.
  expect(await statusOf(10, 500_000)).toBe(0);
  expect(client.answerOf(large)).toMatchObject({ status: undefined, reset: undefined });
});

test("unread large responses are refused above their limit, until the client gives one up", async () => {
  const { client, begin, statusOf } = await slowReader();
  const bytes = 0.4 * resourceLimits.bytesMax;
  const calls = Array.from({ length: 5 }, () => begin(bytes));
  expect(await statusOf(10)).toBe(0);
  expect(calls.map((call) => client.answerOf(call).status)).toEqual([undefined, undefined, undefined, 8, 8]);
  client.reset(calls[0] ?? 0);
  const later = [begin(bytes), begin(bytes)];
  expect(await statusOf(10)).toBe(0);
  expect(later.map((call) => client.answerOf(call).status)).toEqual([undefined, 8]);
});

test("beside a large response, a client that leaves smaller ones unread still reaches the limit", async () => {
  const { begin, statusOf } = await slowReader();
  const { bytesMax, largeResponseBytes } = resourceLimits;
  begin(2 * bytesMax);
  for (let bytes = 0; bytes < 1.5 * bytesMax; bytes += largeResponseBytes) begin(largeResponseBytes);
  expect(await statusOf(10)).not.toBe(0);
});

test("a large response that is not read is dropped, but only when another one needs the memory", async () => {
  vi.useFakeTimers({ toFake: ["performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const { client, begin, statusOf } = await slowReader(100);
  const stalled = begin(2 * resourceLimits.bytesMax);
  expect(await statusOf(resourceLimits.bytesMax)).toBe(8);
  vi.advanceTimersByTime(stalledMs);
  expect(await statusOf(10)).toBe(0);
  expect(client.answerOf(stalled).reset).toBeUndefined();
  const next = begin(resourceLimits.bytesMax);
  await waitUntil(() => client.answerOf(stalled).reset !== undefined, "the stalled call is reset");
  expect(client.answerOf(next)).toMatchObject({ status: undefined, reset: undefined });
});

test("a large response that was read completely no longer counts", async () => {
  const unsent = new UnsentAnswers(0);
  const transport = new GrpcTransport(sizedTarget(unsent), limits);
  const client = new FloodClient(await listen(transport));
  const bytes = resourceLimits.largeResponseBytes + 1;
  expect((await client.unary(rangePath, number32(bytes))).messages.map(({ length }) => length)).toEqual([bytes]);
  expect(unsent.isFull()).toBe(false);
  await transport.stop(0);
});
