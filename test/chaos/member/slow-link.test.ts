/*
 * The rules of a link with little bandwidth, in virtual time: two peer networks joined by sockets in memory.
 */
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { silentLog } from "../../../chaos/member/log/log.ts";
import { PeerNetwork } from "../../../chaos/member/network.ts";
import {
  clusterIdOf,
  decodePeerMessage,
  encodePeerMessage,
  indexOf,
  memberIdOf,
  type PeerMessage,
  termOf,
} from "../../../core/index.ts";
import { SlowWire, type SlowWireOptions } from "../../kit/slow-wire.ts";

const [from, to] = [memberIdOf(1n), memberIdOf(2n)];
const term = termOf(1);
const megabyte = 1_000_000;
const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const heartbeat: PeerMessage = {
  ...{ type: "heartbeat", from, to, term, commitIndex: indexOf(0) },
  ...{ toIncarnation: 0, readRound: 0, knownMatch: undefined },
};

const append = (index: number, sizeBytes: number): PeerMessage => ({
  ...{ type: "append", from, to, term, prevIndex: indexOf(index - 1), prevTerm: term, commitIndex: indexOf(0) },
  entries: [{ index: indexOf(index), term, kind: "command", data: new Uint8Array(sizeBytes) }],
  toIncarnation: 0,
});

async function connect(options: Omit<SlowWireOptions, "accept">) {
  const shared = { clusterId: clusterIdOf(77n), encode: encodePeerMessage, decode: decodePeerMessage, log: silentLog };
  const received: PeerMessage[] = [];
  const statuses: boolean[] = [];
  const receiver = new PeerNetwork({
    ...{ ...shared, memberId: to, peers: [{ memberId: from, addresses: [] }] },
    onMessage: (message) => received.push(message),
  });
  const wire = new SlowWire({ ...options, accept: (socket) => receiver.accept(socket) });
  const sender = new PeerNetwork({
    ...{ ...shared, memberId: from, peers: [{ memberId: to, addresses: ["there"] }], connect: wire.connect },
    onMessage: () => {},
    onLink: (_memberId, isConnected) => statuses.push(isConnected),
  });
  sender.start();
  await pass(100);
  const indexes = (): number[] => received.flatMap((each) => (each.type === "append" ? [each.prevIndex + 1] : []));
  return { sender, wire, received, statuses, indexes };
}

test("a link that makes progress is kept, even if one message takes longer than every timeout", async () => {
  const { sender, wire, statuses, indexes } = await connect({ bytesPerSecond: 20_000 });
  for (const index of [1, 2]) sender.send(append(index, megabyte));
  await pass(102_000);
  expect(indexes()).toEqual([1, 2]);
  expect(statuses).toEqual([true]);
  expect(wire.connections).toHaveLength(2);
  expect(wire.passedBytes).toBeLessThan(2.01 * megabyte);
});

test("a heartbeat does not wait behind entries", async () => {
  const { sender, received, indexes } = await connect({ bytesPerSecond: megabyte });
  for (let index = 1; index <= 16; index++) sender.send(append(index, megabyte));
  for (let sent = 1; sent <= 500; sent++) {
    sender.send(heartbeat);
    await pass(20);
    expect(received.filter(({ type }) => type === "heartbeat")).toHaveLength(sent);
  }
  expect(indexes()).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9]);
});

test("a link counts as delivering until its data has arrived, and not when it is stalled", async () => {
  const { sender, wire, indexes } = await connect({ bytesPerSecond: 100_000 });
  expect(sender.delivering()).toEqual([]);
  sender.send(append(1, megabyte));
  await pass(9_900);
  expect([indexes(), sender.delivering()]).toEqual([[], [to]]);
  await pass(200);
  expect([indexes(), sender.delivering()]).toEqual([[1], []]);
  sender.send(append(2, megabyte));
  for (const connection of wire.connections) connection.isStalled = true;
  wire.isPaused = true;
  await pass(5_500);
  expect(sender.delivering()).toEqual([]);
});

test("a member that reads nothing for four seconds loses no message", async () => {
  const { sender, wire, statuses, indexes } = await connect({ bytesPerSecond: 10 * megabyte });
  wire.isPaused = true;
  for (let index = 1; index <= 8; index++) sender.send(append(index, megabyte));
  await pass(4_000);
  wire.isPaused = false;
  await pass(1_000);
  expect(indexes()).toEqual([1, 2, 3, 4, 5, 6, 7, 8]);
  expect(statuses).toEqual([true, false, true]);
  expect(wire.connections.map(({ dialler }) => dialler.destroyed)).toEqual([false, false, true, true]);
});

test.each([
  ["heartbeats", 0],
  ["entries", 1],
])(
  "a stalled connection for %s is replaced within three seconds, although the other one works",
  async (_, position) => {
    const { sender, wire, received } = await connect({ bytesPerSecond: megabyte });
    for (const [at, connection] of wire.connections.entries()) connection.isStalled = at === position;
    await pass(3_000);
    sender.send(heartbeat);
    sender.send(append(1, 10));
    await pass(20);
    expect(received).toHaveLength(2);
    expect(wire.connections).toHaveLength(3);
  },
);

test.each([
  [4_000, [true]],
  [7_000, [true, false, true]],
])("after a pause of %i ms of this process, the link is reported as %j", async (pauseMs, expected) => {
  const { sender, statuses, indexes } = await connect({ bytesPerSecond: megabyte });
  const now = performance.now.bind(performance);
  const paused = vi.spyOn(performance, "now").mockImplementation(() => now() + pauseMs);
  await pass(1_000);
  sender.send(append(1, 10));
  await pass(20);
  paused.mockRestore();
  expect(statuses).toEqual(expected);
  expect(indexes()).toEqual([1]);
});
