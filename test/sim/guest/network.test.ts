/*
 * TCP between simulated machines.
 */
import { expect, test } from "vitest";
import { errno } from "../../../sim/guest/machine/errno.ts";
import { Network } from "../../../sim/guest/machine/network.ts";
import { keepAliveMs, type Socket } from "../../../sim/guest/machine/socket.ts";
import { nsPerMs, Timeline } from "../../../sim/guest/machine/timeline.ts";
import { SimRandom } from "../../../sim/random.ts";

const settings = { minDelayNs: nsPerMs, maxDelayNs: 20 * nsPerMs, lossPpm: 100_000, bytesPerSecond: 0 };

function connected() {
  const timeline = new Timeline();
  const network = new Network({ timeline, random: new SimRandom(1), settings });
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
  return { timeline, network, client, server, settle, received };
}

test("bytes arrive in order, although packets are delayed and lost", () => {
  const { client, settle, received } = connected();
  const words = Array.from({ length: 100 }, (_, number) => `${number},`);
  for (const word of words) client.write(Buffer.from(word));
  settle();
  expect(received()).toBe(words.join(""));
});

test("a clogged link holds one direction until it is healed", () => {
  const { timeline, network, client, server, settle, received } = connected();
  const link = network.link({ from: 1, to: 2 });
  link.block("clogged");
  client.write(Buffer.from("held"));
  server.write(Buffer.from("passes"));
  settle();
  expect([received(), client.take()?.toString()]).toEqual(["", "passes"]);
  link.heal(timeline);
  settle();
  expect(received()).toBe("held");
});

test("a cut link loses what was sent on it, and resets that connection when it is healed", () => {
  const { timeline, network, client, server, settle, received } = connected();
  const link = network.link({ from: 1, to: 2 });
  link.block("cut");
  link.heal(timeline);
  expect([client.status, server.status]).toEqual([0, 0]);
  link.block("cut");
  client.write(Buffer.from("lost"));
  settle();
  link.heal(timeline);
  settle();
  expect([received(), client.status, server.status]).toEqual(["", errno.ECONNRESET, errno.ECONNRESET]);
});

test("bytes that wait for a limited rate arrive soon after the link is healed", () => {
  const { timeline, network, client, received } = connected();
  const link = network.link({ from: 1, to: 2 });
  link.settings = { ...link.settings, bytesPerSecond: 1 };
  client.write(Buffer.from("x".repeat(100)));
  link.settings = { ...link.settings, bytesPerSecond: 0 };
  link.heal(timeline);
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
