/*
 * TCP between simulated machines.
 */
import { expect, test } from "vitest";
import type { BreakPoint } from "../../../reports/host/connections/breaks.ts";
import type { Hazard } from "../../../scenarios/plan/hazards.ts";
import { errno } from "../../../sim/machine/errno.ts";
import { Network } from "../../../sim/machine/net/network.ts";
import { keepAliveMs, type Socket } from "../../../sim/machine/net/socket.ts";
import { SimRandom } from "../../../sim/machine/random.ts";
import { nsPerMs, Timeline } from "../../../sim/machine/timeline.ts";

const settings = { minDelayNs: nsPerMs, maxDelayNs: 20 * nsPerMs, lossPpm: 100_000, bytesPerSecond: 0 };

function connected(...hazards: readonly Hazard[]) {
  const timeline = new Timeline();
  const network = new Network({ timeline, random: new SimRandom(1), settings, hazards });
  for (const ip of hazards.length > 0 ? [1, 2] : []) network.addHost(`n${ip}`, ip);
  const settle = (): void => {
    while (timeline.step());
  };
  const listener = network.listen(2, { ip: 0, port: 80 });
  const client = network.connect(1, { ip: 2, port: 80 });
  settle();
  const server = typeof listener === "number" ? undefined : listener.backlog.shift();
  if (server === undefined) throw new Error("the connection was not accepted");
  const received = (): string => {
    const bytes = Buffer.alloc(1_000);
    return bytes.toString("utf8", 0, Math.max(0, server.read(bytes)));
  };
  return { timeline, network, client, server, settle, received, listener };
}

test("bytes arrive in order, although packets are delayed and lost", () => {
  const { client, settle, received } = connected();
  const words = Array.from({ length: 100 }, (_, number) => `${number},`);
  for (const word of words) client.write(Buffer.from(word));
  settle();
  expect(received()).toBe(words.join(""));
});

test("a clogged link holds one direction until it is healed", () => {
  const { network, client, server, settle, received } = connected();
  const link = network.link({ from: 1, to: 2 });
  link.block("clogged");
  client.write(Buffer.from("held"));
  server.write(Buffer.from("passes"));
  settle();
  expect([received(), client.take()?.toString()]).toEqual(["", "passes"]);
  link.heal();
  settle();
  expect(received()).toBe("held");
});

test("a cut link loses what was sent on it, and resets that connection when it is healed", () => {
  const { network, client, server, settle, received } = connected();
  const link = network.link({ from: 1, to: 2 });
  link.block("cut");
  link.heal();
  expect([client.status, server.status]).toEqual([0, 0]);
  link.block("cut");
  client.write(Buffer.from("lost"));
  settle();
  link.heal();
  settle();
  expect([received(), client.status, server.status]).toEqual(["", errno.ECONNRESET, errno.ECONNRESET]);
});

test("bytes that wait for a limited rate arrive soon after the link is healed", () => {
  const { timeline, network, client, received } = connected();
  const link = network.link({ from: 1, to: 2 });
  link.settings = { ...link.settings, bytesPerSecond: 1 };
  client.write(Buffer.from("x".repeat(100)));
  link.settings = { ...link.settings, bytesPerSecond: 0 };
  link.heal();
  const untilMs = timeline.nowMs + 2_000;
  timeline.later(2_000, () => undefined);
  while (timeline.nowMs < untilMs) timeline.step();
  expect([received().length, timeline.nowMs]).toEqual([100, expect.closeTo(untilMs)]);
});

test("a writer waits while its peer does not read, and is told when it does", () => {
  const { client, server, settle } = connected();
  expect(client.write(Buffer.alloc(3 << 20))).toBe(1 << 20);
  settle();
  expect(client.write(Buffer.alloc(1))).toBe(-errno.EAGAIN);
  const modes: number[] = [];
  client.onReady = (mode) => modes.push(mode);
  server.read(Buffer.alloc(10));
  settle();
  expect([modes, client.write(Buffer.alloc(100))]).toEqual([[2], 10]);
});

test("a closed port refuses a connection, and a port in use refuses a listener", () => {
  const { network, settle } = connected();
  const socket = network.connect(1, { ip: 2, port: 81 });
  settle();
  expect([socket.status, network.listen(2, { ip: 0, port: 80 })]).toEqual([errno.ECONNREFUSED, errno.EADDRINUSE]);
});

test("after a power loss, a peer learns of the end when it sends, or else with its next keep-alive probe", () => {
  const noticedAfterMs = (act: (client: Socket) => void): number => {
    const { timeline, client, server } = connected();
    const fromMs = timeline.nowMs;
    act(client);
    server.close(true);
    while (client.status !== errno.ECONNRESET && timeline.step());
    expect(client.status).toBe(errno.ECONNRESET);
    return timeline.nowMs - fromMs;
  };
  expect(noticedAfterMs(() => undefined)).toBeGreaterThan(keepAliveMs);
  expect(noticedAfterMs((client) => client.write(Buffer.from("anyone?")))).toBeLessThan(keepAliveMs);
  expect(noticedAfterMs((client) => Object.assign(client, { isProbing: true }))).toBeLessThan(keepAliveMs);
});

test("traffic on one link does not change the delays of another", () => {
  const arrivalsWith = (otherPackets: number): number[] => {
    const { network } = connected();
    for (let packet = 0; packet < otherPackets; packet++) network.link({ from: 3, to: 4 }).arrivalNs(0, 1);
    return [0, 1, 2].map(() => network.link({ from: 4, to: 3 }).arrivalNs(0, 1));
  };
  expect(arrivalsWith(10)).toEqual(arrivalsWith(0));
});

/** Returns what each read gets of a message, if the server reads as soon as it can. */
function readsOf({ client, server, settle }: ReturnType<typeof connected>, message: Buffer): Buffer[] {
  const reads: Buffer[] = [];
  server.onReady = () => {
    for (let part = server.take(); part !== undefined; part = server.take()) reads.push(Buffer.from(part));
  };
  client.write(message);
  settle();
  return reads;
}

test("shortReads splits every large write and some headers, and changes no byte", () => {
  const [harsh, kind] = [connected("shortReads"), connected()];
  const [large, header] = [Buffer.alloc(500_000, "abc"), Buffer.from("size")];
  expect([readsOf(harsh, large).length, readsOf(kind, large).length]).toEqual([2, 1]);
  expect(Buffer.concat(readsOf(harsh, large)).equals(large)).toBe(true);
  const headers = Array.from({ length: 200 }, () => readsOf(harsh, header));
  expect(new Set(headers.map((reads) => reads.join("|")))).toEqual(new Set(["size", "s|ize", "si|ze", "siz|e"]));
});

test("a close with unread input loses the rest of a split reply, and the peer sees no clean end", () => {
  const { client, server, settle } = connected("shortReads");
  client.write(Buffer.from("unread"));
  settle();
  server.write(Buffer.alloc(500_000));
  server.write(Buffer.from("after the gap"));
  server.end();
  server.close();
  settle();
  const target = Buffer.alloc(600_000);
  expect(client.read(target)).toBeLessThan(500_000);
  expect([target.includes("gap"), client.read(target)]).toEqual([false, -errno.ECONNRESET]);
});

test.each([
  ["sends", errno.ECONNRESET],
  ["keeps alive", errno.ECONNRESET],
  ["only waits", 0],
])("a machine without power is silent. After its restart, a peer that %s has the status %i", (how, status) => {
  const { network, client, server, listener, settle } = connected("silentPowerLoss");
  client.keepsAlive = () => how === "keeps alive";
  network.setPower(2, false);
  server.close(true);
  if (typeof listener !== "number") listener.close(true);
  if (how === "sends") client.write(Buffer.from("anyone?"));
  const [ofPeer, ofClient] = [network.connect(1, { ip: 2, port: 80 }), network.connect(9, { ip: 2, port: 80 })];
  settle();
  expect([client.status, ofPeer.status, ofClient.status]).toEqual([0, errno.EINPROGRESS, errno.ECONNREFUSED]);
  network.setPower(2, true);
  settle();
  expect([client.status, ofPeer.status]).toEqual([status, errno.ECONNREFUSED]);
});

test("with lateBytes, what was sent during a cut arrives after it, in order", () => {
  const { timeline, network, client, settle, received } = connected("lateBytes");
  const link = network.link({ from: 1, to: 2 });
  link.block("cut");
  client.write(Buffer.from("late "));
  timeline.later(5_000, () => undefined);
  settle();
  expect([received(), link.stoppedPackets]).toEqual(["", 1]);
  link.heal();
  client.write(Buffer.from("and new"));
  settle();
  expect([received(), client.status]).toEqual(["late and new", 0]);
});

test("an open connection lags until its link heals, while a newer one works", () => {
  const { network, client, listener, settle, received } = connected();
  const link = network.link({ from: 1, to: 2 });
  link.lag(100);
  client.write(Buffer.from("old"));
  const newer = network.connect(1, { ip: 2, port: 80 });
  settle();
  newer.write(Buffer.from("new"));
  settle();
  expect([received(), typeof listener !== "number" && listener.backlog[0]?.take()?.toString()]).toEqual(["", "new"]);
  link.heal();
  settle();
  expect(received()).toBe("old");
});

const breakAt = ({ breaks }: Network, at: BreakPoint): void =>
  breaks.arm({ at, fits: () => true, onBreak: () => undefined });

test.each([
  [0, ""],
  [1, "0"],
  [50, "01234"],
  [99, "012345678"],
  [100, "0123456789"],
])("a connection that breaks at %i percent of a request delivers %j, and then only a reset", (percent, kept) => {
  const { network, client, server, settle, received } = connected("shortReads");
  breakAt(network, { point: "request", percent, skip: 1 });
  for (const text of ["first ", "0123456789", "later"]) client.write(Buffer.from(text));
  settle();
  expect(client.status).toBe(errno.ECONNRESET);
  // The end of the stream would make the part look like a whole message.
  client.close();
  settle();
  expect([received(), server.read(Buffer.alloc(1))]).toEqual([`first ${kept}`, -errno.ECONNRESET]);
});

test("a connection that is closed at a reply has delivered its request, and both ends read its end", () => {
  const { network, client, server, settle, received } = connected();
  breakAt(network, { point: "reply", isOrderly: true });
  client.write(Buffer.from("request"));
  settle();
  server.write(Buffer.from("reply"));
  settle();
  expect([received(), server.read(Buffer.alloc(1)), client.read(Buffer.alloc(1))]).toEqual(["request", 0, 0]);
});

test("a break in a handshake spares the open connections, and hits only the next new one", () => {
  const { network, client, settle } = connected();
  breakAt(network, { point: "handshake" });
  const sockets = [client, ...[1, 2].map(() => network.connect(1, { ip: 2, port: 80 }))];
  for (const socket of sockets) {
    settle();
    socket.write(Buffer.from("hello"));
  }
  settle();
  expect(sockets.map(({ status }) => status)).toEqual([0, errno.ECONNRESET, 0]);
});

test("a break at a rare message lets the frequent ones pass", () => {
  const { network, client, settle, received } = connected();
  network.breaks.countTopics();
  breakAt(network, { point: "rareMessage", percent: 100 });
  const beats = Array.from({ length: 20 }, (_, number) => `beat ${number},`);
  for (const text of [...beats, "missing entries,", "beat 20,"]) client.write(Buffer.from(text));
  settle();
  expect(received()).toBe(`${beats.join("")}missing entries,`);
});
