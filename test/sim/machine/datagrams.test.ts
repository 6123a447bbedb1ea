/*
 * UDP between simulated machines.
 */
import { expect, test } from "vitest";
import { loneMachine } from "../../../sim/go/wasm/program.ts";
import { errno } from "../../../sim/machine/errno.ts";
import { DatagramSocket } from "../../../sim/machine/net/datagram-socket.ts";
import { families } from "../../../sim/machine/net/guest-socket.ts";
import { type LinkSettings, Network } from "../../../sim/machine/net/network.ts";
import { SimRandom } from "../../../sim/machine/random.ts";
import { settingsOf } from "../../../sim/world/links.ts";

const calm = { minDelayMs: 1, maxDelayMs: 1, lossPpm: 0, duplicatePpm: 0, reorderPpm: 0 };
const numbers = Array.from({ length: 1_000 }, (_, number) => number);

function connected(settings: LinkSettings = settingsOf(calm)) {
  const lone = loneMachine(0);
  const { timeline } = lone;
  const network = new Network({ timeline, random: new SimRandom(1), settings });
  const socketOn = (ip: number) => new DatagramSocket({ ...lone, ip, network }, families.ipv4);
  const [sender, receiver] = [socketOn(1), socketOn(2)];
  receiver.bind({ ip: 0, port: 53 });
  sender.connect({ ip: 2, port: 53 });
  /** Sends one number each millisecond, and returns all that arrive. */
  const exchange = (sent: readonly number[]): number[] => {
    for (const [position, number] of sent.entries())
      timeline.later(position, () => sender.write(Buffer.from(`${number}`)));
    while (timeline.step());
    const [bytes, received] = [Buffer.alloc(10), [] as number[]];
    for (let count = receiver.read(bytes); count > 0; count = receiver.read(bytes)) {
      received.push(Number(bytes.toString("utf8", 0, count)));
    }
    return received;
  };
  return { timeline, link: network.link({ from: 1, to: 2 }), sender, receiver, exchange };
}

test("a calm link delivers each datagram once and in order", () => {
  expect(connected().exchange(numbers)).toEqual(numbers);
});

test("a link loses, repeats and reorders the share of datagrams that its plan gives", () => {
  const through = (parameters: Partial<typeof calm>) =>
    connected(settingsOf({ ...calm, ...parameters })).exchange(numbers);
  expect(through({ lossPpm: 200_000 }).length / 100).toBeCloseTo(8, 0);
  expect(through({ duplicatePpm: 200_000 }).length / 100).toBeCloseTo(12, 0);
  const reordered = through({ reorderPpm: 200_000 });
  expect(reordered).not.toEqual(numbers);
  expect(reordered.toSorted((first, second) => first - second)).toEqual(numbers);
  expect(through({ reorderPpm: 200_000 })).toEqual(reordered);
});

test("a cut drops datagrams and counts them, and a clog holds them", () => {
  const { link, exchange } = connected();
  link.block("cut");
  expect([exchange([1, 2]), link.stoppedPackets]).toEqual([[], 2]);
  link.heal();
  link.block("clogged");
  expect(exchange([3])).toEqual([]);
  link.heal();
  expect(exchange([4]).toSorted()).toEqual([3, 4]);
});

test("a receiver that never reads keeps only what fits into its buffer", () => {
  const received = connected().exchange([...numbers, ...numbers, ...numbers]);
  expect(received.length).toBe(2_037);
});

test("a connected sender learns of a closed port, unless the link is cut", () => {
  const { link, sender, receiver, exchange } = connected();
  receiver.close();
  link.block("cut");
  exchange([1]);
  expect(sender.takeError()).toBe(0);
  link.heal();
  exchange([2]);
  expect(sender.takeError()).toBe(errno.ECONNREFUSED);
});

test("the bytes of a datagram enter the digest", () => {
  const digestOf = (number: number): string => {
    const { timeline, exchange } = connected();
    exchange([number]);
    return timeline.digest;
  };
  expect(digestOf(1)).toBe(digestOf(1));
  expect(digestOf(1)).not.toBe(digestOf(2));
});
