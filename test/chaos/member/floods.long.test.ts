/*
 * Far more requests than a normal client sends, against one member. Allowed requests are served, excess ones are
 * refused with a message, memory stays within its limits, and another client is served all the time. Nothing is timed;
 * test/core/lease counts work instead.
 */
import { connect, type Socket } from "node:net";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { resourceLimits } from "../../../chaos/member/grpc/resource-quota.ts";
import { defaultMemberConfig, leaseIdOf } from "../../../core/index.ts";
import { streamCalls } from "../../../core/wire/calls.ts";
import * as ask from "../../kit/flood-calls.ts";
import { FloodClient } from "../../kit/flood-client.ts";
import { type RealCluster, startCluster } from "../../kit/real-members.ts";
import { waitUntil } from "../../kit/wait-until.ts";

const mib = 1024 * 1024;

let cluster: RealCluster;
let port: number;
let pid: number;
/** Sends few requests and reads all responses. */
let neighbour: FloodClient;
let clients: FloodClient[];

async function begin(extraArgs: readonly string[] = []): Promise<void> {
  cluster = await startCluster(1, extraArgs);
  await cluster.ready();
  port = cluster.clientPorts[0] ?? 0;
  pid = cluster.members[0]?.pid ?? 0;
  clients = [];
  neighbour = new FloodClient(port);
}
async function end(): Promise<void> {
  neighbour.resetConnection();
  for (const client of clients) client.resetConnection();
  await cluster.close();
}
function flood(options: ConstructorParameters<typeof FloodClient>[1] = {}): FloodClient {
  const client = new FloodClient(port, options);
  clients.push(client);
  return client;
}
/** Checks that the other client is served and reads its own writes. */
async function served(): Promise<void> {
  await ask.put(neighbour, "neighbour", "1");
  expect(await ask.keysOf(neighbour, "neighbour", "neighbours")).toEqual(["neighbour"]);
}

describe("many of what is allowed", () => {
  // The request timeout is then 25 s, and the shortest lease lasts 15 s.
  beforeAll(() => begin(["--election-timeout=10000"]));
  afterAll(end);

  test("a hundred thousand leases: the short ones end but for those kept alive, the others stay", async () => {
    const [all, short, kept] = [100_000, 3_000, 300];
    const client = flood();
    const refused: string[] = [];
    let [asked, answered] = [0, 0];
    client.onMessage = () => {};
    client.onEnd = (streamId, { status, text }) => {
      answered += 1;
      if (status !== 0) refused.push(text);
      client.discard(streamId);
    };
    // The short leases come last and have ids from 1.
    const grant = async (until: number): Promise<void> => {
      while (answered < until) {
        for (; asked < until && asked - answered < 2_000; asked++) {
          const place = asked - (all - short);
          client.call(ask.grantPath, place < 0 ? ask.grantBytes(0n, 3_600) : ask.grantBytes(BigInt(place + 1), 15));
        }
        const before = answered;
        await client.until(() => answered > before);
      }
    };
    await grant(all - short);
    expect(await ask.countLeases(neighbour)).toBe(all - short);
    // Renewals begin before the other short leases are granted, which can take long on a busy machine.
    await grant(all - short + kept);
    const keeper = flood();
    const stream = keeper.open(ask.keepAlivePath);
    const { encodeRequest, decodeReply } = streamCalls.leaseKeepAlive;
    let renewals = 0;
    keeper.onMessage = (_stream, message) => {
      const reply = decodeReply(message);
      if (reply.type === "leaseKeepAlive" && reply.ttlSeconds > 0) renewals += 1;
    };
    const keep = async (): Promise<void> => {
      const before = renewals;
      for (let id = 1; id <= kept; id++)
        keeper.send(stream, encodeRequest({ type: "leaseKeepAlive", leaseId: leaseIdOf(BigInt(id)) }));
      await keeper.until(() => renewals >= before + kept);
    };
    await keep();
    while (answered < all) await Promise.all([keep(), grant(answered + kept)]);
    expect(refused).toEqual([]);
    await Promise.all([
      ask.put(neighbour, "lease/kept", "1", 1n),
      ask.put(neighbour, "lease/gone", "1", BigInt(short)),
    ]);
    await waitUntil(async () => {
      await keep();
      await served();
      return (await ask.metric(port, "etcd_debugging_lease_revoked_total")) >= short - kept;
    }, "the leases end");
    await keep();
    expect(await ask.countLeases(neighbour)).toBe(all - short + kept);
    expect(await ask.keysOf(neighbour, "lease/", "lease0")).toEqual(["lease/kept"]);
  });

  test("eight thousand connections that do nothing take a file each, and nothing when they are gone", async () => {
    const before = ask.openFiles(pid);
    const sockets: Socket[] = [];
    while (sockets.length < 8_000) {
      const batch = Array.from({ length: 250 }, () => connect({ port, host: "127.0.0.1" }));
      sockets.push(...batch);
      // HTTP/2 preface and settings. The response shows that the member has received them.
      const greeting = Buffer.concat([
        Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"),
        Buffer.from("000000040000000000", "hex"),
      ]);
      await Promise.all(
        batch.map((socket) => {
          socket.on("error", () => {});
          socket.write(greeting);
          return new Promise((resolve) => socket.once("data", resolve));
        }),
      );
    }
    expect(ask.openFiles(pid)).toBeGreaterThanOrEqual(8_000);
    for (let round = 0; round < 20; round++) await served();
    for (const [position, socket] of sockets.entries()) {
      if (position % 2 === 0) socket.end();
      else socket.resetAndDestroy();
    }
    await waitUntil(async () => ask.openFiles(pid) <= before + 10, "the connections are gone");
    for (const socket of sockets) socket.destroy();
    await served();
  });

  test("20,000 watches on one stream get one event each, and can be cancelled one by one", async () => {
    const count = 20_000;
    const client = flood();
    const stream = client.open(ask.watchPath);
    const created: number[] = [];
    const cancelled: number[] = [];
    const heard = new Set<number>();
    client.onMessage = (_stream, message) => {
      const reply = ask.summarizeWatchReply(message);
      if (reply.created) created.push(reply.watchId);
      else if (reply.canceled) cancelled.push(reply.watchId);
      else if (reply.events === 1) heard.add(reply.watchId);
    };
    for (let place = 0; place < count; place++) client.send(stream, ask.watchBytes("watched"));
    await client.until(() => created.length === count);
    expect(created.every((watchId, place) => watchId === place)).toBe(true);
    expect(await ask.metric(port, "etcd_debugging_mvcc_watcher_total")).toBe(count);
    await ask.put(neighbour, "watched", "1");
    await client.until(() => heard.size === count);
    for (const watchId of created) client.send(stream, ask.cancelBytes(watchId));
    await client.until(() => cancelled.length === count);
    expect(cancelled).toEqual(created);
    expect(await ask.metric(port, "etcd_debugging_mvcc_watcher_total")).toBe(0);
    await served();
  });

  test("streams of disconnected clients are removed, however the connection ended", async () => {
    const streams = (): Promise<number> => ask.metric(port, "etcd_debugging_mvcc_watch_stream_total");
    expect(await streams()).toBe(1);
    for (const go of [
      (client: FloodClient) => client.resetConnection(),
      (client: FloodClient) => client.socket.end(),
      // In the middle of a frame.
      (client: FloodClient) => client.socket.end(Buffer.from([0, 0, 99, 0, 0])),
    ]) {
      const client = flood();
      for (let place = 0; place < 500; place++) client.send(client.open(ask.watchPath), ask.watchBytes(`v${place}`));
      // Includes half-open calls, which never send a message.
      for (let place = 0; place < 500; place++) client.open(place % 2 === 0 ? ask.watchPath : ask.rangePath);
      await client.ping();
      expect(await streams()).toBe(751);
      go(client);
      await waitUntil(async () => (await streams()) === 1, "the streams are gone");
    }
    await served();
  });
});

/*
 * Memory limits: the size of an idle member, plus the limit that the test exceeds, plus the largest limit again for
 * memory that Node has not returned. Without its limit, each test uses more than twice as much.
 */
describe("memory", () => {
  const slack = 256 * mib;
  let emptyBytes: number;
  beforeEach(async () => {
    // The request timeout follows the election timeout. A call behind a burst must not reach it on a slow machine.
    await begin(["--election-timeout=50000"]);
    emptyBytes = ask.residentBytes(pid);
  });
  afterEach(end);
  const expectGrowthBelow = (bytes: number): void => {
    expect(ask.residentBytes(pid) - emptyBytes).toBeLessThan(bytes + slack);
  };
  const refusals = [
    [2, "etcdserver: too many requests"],
    [8, "grpc: response dropped because the client does not read earlier responses"],
  ].map((each) => JSON.stringify(each));
  const value = (number: number): Buffer => Buffer.alloc(1_000_000, number);

  test("unread watches share the bytes of equal events", async () => {
    const client = flood({ streamWindowBytes: 100 });
    for (let place = 0; place < 1_500; place++) client.send(client.open(ask.watchPath), ask.watchBytes("k"));
    await client.ping();
    for (let number = 0; number < 20; number++) await ask.put(neighbour, "k", value(number));
    expectGrowthBelow(16 * mib);
    await served();
  });

  test("unread watches keep at most the common limit and one event each", async () => {
    const count = 300;
    const client = flood({ streamWindowBytes: 100 });
    // With different ids, so that no two responses are equal.
    for (let place = 0; place < count; place++)
      client.send(client.open(ask.watchPath), ask.watchBytes("k", BigInt(place + 1)));
    await client.ping();
    for (let number = 0; number < 20; number++) await ask.put(neighbour, "k", value(number));
    expectGrowthBelow(defaultMemberConfig.watchBytesMax + count * mib);
    await served();
  });

  test("watches of a long past that nobody reads: no turn is spent on all of them, and each holds one part", async () => {
    const count = 200;
    for (let number = 0; number < 20; number++) await ask.put(neighbour, "k", value(number));
    const client = flood({ streamWindowBytes: 100 });
    for (let place = 0; place < count; place++) client.send(client.open(ask.watchPath), ask.watchBytes("k", 0n, 1));
    // Each put waits for one turn.
    for (let round = 0; round < 50; round++) await served();
    expectGrowthBelow(count * (defaultMemberConfig.watchBytesPerReplyMax + mib));
    // A client that reads gets all events.
    const reader = flood();
    let events = 0;
    reader.onMessage = (_stream, message) => {
      events += ask.summarizeWatchReply(message).events;
    };
    reader.send(reader.open(ask.watchPath), ask.watchBytes("k", 0n, 1));
    await reader.until(() => events === 20);
  });

  test("unread responses are refused above the limit, and other clients are served", async () => {
    await ask.put(neighbour, "k", value(1));
    const client = flood({ streamWindowBytes: 0 });
    const refused: unknown[] = [];
    client.onEnd = (_stream, { status, text }) => refused.push([status, text]);
    for (let place = 0; place < 1_200; place++) {
      client.call(ask.rangePath, ask.rangeBytes("k"));
      // The member answers a serializable read in the turn of its arrival.
      if (place % 4 === 3) await client.ping();
    }
    expect(refused.length).toBeGreaterThan(1_200 - 300);
    expect(refused.filter((each) => !refusals.includes(JSON.stringify(each)))).toEqual([]);
    expectGrowthBelow(resourceLimits.bytesMax);
    await served();
    // Nothing stays counted after the client is gone.
    client.resetConnection();
    const other = flood({ streamWindowBytes: 0 });
    await waitUntil(async () => {
      const stream = other.call(ask.rangePath, ask.rangeBytes("k"));
      await other.ping();
      return other.answerOf(stream).status === undefined;
    }, "somebody else may leave an answer");
  });

  test("a burst of large reads: no more of their answers is kept than the bound, and calls between them are answered", async () => {
    await ask.put(neighbour, "k", value(1));
    const client = flood({ streamWindowBytes: 0 });
    const refused: unknown[] = [];
    client.onEnd = (_stream, { status, text }) => refused.push([status, text]);
    for (let place = 0; place < 700; place++) client.call(ask.rangePath, ask.rangeBytes("k"));
    await waitUntil(async () => {
      await served();
      return refused.length >= 700 - 300;
    }, "answers beyond the bound are refused");
    expect(refused.filter((each) => !refusals.includes(JSON.stringify(each)))).toEqual([]);
    expectGrowthBelow(resourceLimits.bytesMax);
    // A client that reads gets all responses, while the other one keeps what it was given.
    const reader = flood();
    let messages = 0;
    reader.onMessage = (_stream, message) => {
      messages += Number(message.length > 1_000_000);
    };
    for (let place = 0; place < 100; place++) reader.call(ask.rangePath, ask.rangeBytes("k"));
    await reader.until(() => messages === 100);
  });

  test("incomplete requests are refused above the limit, and other clients are served", async () => {
    const client = flood();
    const refused: unknown[] = [];
    client.onEnd = (_stream, { status, text }) => refused.push([status, text]);
    const most = Buffer.alloc(16_000);
    for (let place = 0; place < 600; place++) {
      const stream = client.open(ask.rangePath);
      const head = Buffer.from([0, 0, 0, 0, 0]);
      head.writeUInt32BE(1_000_000, 1);
      client.frame(0, 0, stream, head);
      for (let frame = 0; frame < 62; frame++) client.frame(0, 0, stream, most);
      await client.sent();
    }
    expect(refused.length).toBeGreaterThan(600 - 300);
    expect(refused[0]).toEqual([2, "etcdserver: too many requests"]);
    expectGrowthBelow(resourceLimits.bytesMax);
    await served();
  });

  test("calls without a request are refused above the limit with a code that allows a retry", async () => {
    const client = flood();
    const resets: (number | undefined)[] = [];
    client.onEnd = (_stream, { reset }) => resets.push(reset);
    for (let place = 0; place < resourceLimits.callsMax + 1_000; place++) {
      client.discard(client.open(ask.rangePath) - 20_000);
      if (place % 5_000 === 0) await client.sent();
    }
    await client.until(() => resets.length === 1_000);
    // REFUSED_STREAM: the request was not processed.
    expect(new Set(resets)).toEqual(new Set([7]));
    expectGrowthBelow(resourceLimits.callsMax * 2_048);
    client.resetConnection();
    await waitUntil(
      () =>
        served().then(
          () => true,
          () => false,
        ),
      "others are answered again",
    );
  });
});
