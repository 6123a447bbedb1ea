import { once } from "node:events";
import { createServer, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo } from "node:net";
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { EtcdClient, type WatchStream } from "../../../chaos/client/client.ts";
import { plainRange } from "../../../chaos/client/plain-range.ts";
import { bytesOfText, leaseIdOf, noLease, textOfBytes, type WatchReply } from "../../../core/index.ts";
import { streamCalls } from "../../../core/wire/calls.ts";
import { type Cluster, startCluster } from "../../../index.ts";
import { watchFrom } from "../../kit/requests.ts";
import { waitMsMax } from "../../kit/wait-until.ts";
import { stockEtcd, whyNoStockEtcd } from "../cluster/stock-etcd.ts";

test("a call to a closed port reports that the request was not sent", async () => {
  const client = new EtcdClient({ endpoint: "127.0.0.1:1" });
  expect(await client.call({ type: "status" }, { timeoutMs: waitMsMax }).result).toEqual({ type: "connectionRefused" });
  client.close();
});

test("the client pings no more often than a server allows, whatever interval is requested", async () => {
  let pings = 0;
  const server = createServer().listen(0, "127.0.0.1");
  server.on("session", (session) => session.on("ping", () => pings++));
  server.on("stream", (stream: ServerHttp2Stream, headers) => {
    // The client cancels its watch at the end.
    stream.on("error", () => undefined);
    if (headers[":path"] !== streamCalls.watch.path) stream.respond({ "grpc-status": "12" }, { endStream: true });
  });
  await once(server, "listening");
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  const eager = new EtcdClient({ endpoint: `127.0.0.1:${(server.address() as AddressInfo).port}`, keepaliveMs: 50 });
  // Only a connection with an open call sends pings.
  const watch = eager.watch({ reply: () => undefined, ended: () => undefined });
  onTestFinished(() => {
    watch.close();
    eager.close();
    server.close();
    vi.useRealTimers();
  });
  watch.request(watchFrom("eager"));
  await once(server, "stream");
  /** The call follows every earlier ping on the connection. */
  const pingsAfter = async (ms: number): Promise<number> => {
    vi.advanceTimersByTime(ms);
    await eager.call({ type: "status" }).result;
    return pings;
  };
  expect([await pingsAfter(9_999), await pingsAfter(1)]).toEqual([0, 1]);
});

describe.skipIf(whyNoStockEtcd !== undefined)(`against a stock etcd ${whyNoStockEtcd ?? ""}`, () => {
  let cluster: Cluster;
  let client: EtcdClient;
  beforeAll(async () => {
    cluster = await startCluster({ target: stockEtcd, timeoutMs: 240_000 });
    client = new EtcdClient({ endpoint: new URL(cluster.member("m1").endpoint).host });
  });
  afterAll(async () => {
    client?.close();
    await cluster?.close();
  });

  const put = (key: string, value: string, lease = noLease) =>
    client.call({
      type: "put",
      key: bytesOfText(key),
      value: bytesOfText(value),
      lease,
      prevKv: false,
      ignoreValue: false,
      ignoreLease: false,
    }).result;
  const get = (key: string) =>
    client.call({
      ...plainRange,
      key: bytesOfText(key),
    }).result;

  test("a read returns the written value with its revision and header", async () => {
    const written = await put("round/trip", "\x00\xff value");
    expect(written.type).toBe("reply");
    const read = await get("round/trip");
    if (read.type !== "reply" || read.reply.answer.type !== "range") throw new Error("no range answer");
    const [pair] = read.reply.answer.keyValues;
    expect(textOfBytes(pair?.value ?? new Uint8Array())).toBe("\x00\xff value");
    expect(pair?.version).toBe(1);
    expect(read.reply.header.memberId).not.toBe(0n);
    expect(read.reply.header.revision).toBe(pair?.modRevision);
  });

  test("a refusal has the server's code and complete text", async () => {
    expect(await put("", "x")).toEqual({
      type: "status",
      code: "INVALID_ARGUMENT",
      text: "etcdserver: key is not provided",
    });
  });

  test("a keep-alive returns the time to live, and 0 for an unknown lease", async () => {
    const granted = await client.call({ type: "leaseGrant", leaseId: leaseIdOf(77n), ttlSeconds: 60 }).result;
    expect(granted.type).toBe("reply");
    const alive = await client.keepAlive(leaseIdOf(77n)).result;
    expect(alive.type === "reply" && alive.reply.ttlSeconds).toBe(60);
    const unknown = await client.keepAlive(leaseIdOf(78n)).result;
    expect(unknown.type === "reply" && unknown.reply.ttlSeconds).toBe(0);
  });

  test("a watch delivers the next reply only after the last one was taken", async () => {
    const replies: WatchReply[] = [];
    let wake: () => void = () => undefined;
    const next = () =>
      new Promise<void>((resolve) => {
        wake = resolve;
      });
    let came = next();
    const stream: WatchStream = client.watch({
      reply: (reply) => {
        replies.push(reply);
        wake();
      },
      ended: (reason) => replies.push({ reason } as unknown as WatchReply),
    });
    stream.request(watchFrom("watched"));
    await came;
    expect(replies[0]?.created).toBe(true);
    came = next();
    await put("watched", "1");
    await put("watched", "2");
    expect(replies).toHaveLength(1);
    stream.taken();
    await came;
    expect(replies).toHaveLength(2);
    while (replies.flatMap(({ events }) => events).length < 2) {
      came = next();
      stream.taken();
      await came;
    }
    expect(replies.flatMap(({ events }) => events).map(({ keyValue }) => textOfBytes(keyValue.value))).toEqual([
      "1",
      "2",
    ]);
    stream.close();
  });

  test("a stream reports its end once when its member ends", async () => {
    const other = new EtcdClient({ endpoint: new URL(cluster.member("m1").endpoint).host });
    const reasons: string[] = [];
    let created: () => void = () => undefined;
    const ready = new Promise<void>((resolve) => {
      created = resolve;
    });
    const ended = new Promise<void>((resolve) => {
      const stream = other.watch({
        reply: () => created(),
        ended: (reason) => {
          reasons.push(reason);
          resolve();
        },
      });
      stream.request(watchFrom("k"));
    });
    await ready;
    await cluster.member("m1").kill();
    await ended;
    expect(reasons).toHaveLength(1);
    expect((await other.call({ type: "status" }, { timeoutMs: waitMsMax }).result).type).toMatch(/^connection/);
    other.close();
  });
});
