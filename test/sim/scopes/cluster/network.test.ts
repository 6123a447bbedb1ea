import { expect, test } from "vitest";
import { memberIdOf, type PeerMessage, termOf } from "../../../../core/index.ts";
import { Schedule } from "../../../../sim/machine/schedule.ts";
import { roundTrip } from "../../../../sim/scopes/cluster/codec-round-trip.ts";
import { SimNetwork } from "../../../../sim/scopes/cluster/network.ts";
import { networkSuite } from "../../../chaos/member/contract/network.suite.ts";

const calm = { minDelayMs: 2, maxDelayMs: 2, lossPpm: 0, duplicatePpm: 0, reorderPpm: 0 };

networkSuite({
  name: "simulated",
  open: async () => {
    const network = new SimNetwork({ seed: 5, members: 3, law: calm });
    const schedule = new Schedule();
    const lives = [1, 1, 1];
    const inboxes: PeerMessage[][] = [[], [], []];
    const slotOf = (id: bigint): number => Number(id) - 1;
    return {
      members: [memberIdOf(1n), memberIdOf(2n), memberIdOf(3n)],
      send: (message) => {
        const [from, to] = [slotOf(message.from), slotOf(message.to)];
        for (const delayMs of network.send(from, to)) schedule.add(delayMs, 0, 0, to, lives[to] ?? 0, from, message);
      },
      received: (member) => inboxes[slotOf(member)] ?? [],
      settle: async () => {
        for (let event = schedule.take(); event !== undefined; event = schedule.take()) {
          if (event.processNumber !== lives[event.slot] || network.isCut(event.number, event.slot)) continue;
          const message = roundTrip(event.payload as PeerMessage);
          if (!("malformed" in message)) inboxes[event.slot]?.push(message);
        }
      },
      cutOneWay: async ({ from, to }) => network.cutOneWay(slotOf(from), slotOf(to)),
      healAll: async () => network.healAmong([...inboxes.keys()]),
      restart: async (member) => {
        lives[slotOf(member)] = (lives[slotOf(member)] ?? 0) + 1;
        inboxes[slotOf(member)] = [];
      },
      close: async () => undefined,
    };
  },
});

const cutsOf = (network: SimNetwork): string[] => {
  const cuts: string[] = [];
  for (let from = 0; from < 4; from++) {
    for (let to = 0; to < 4; to++) if (network.isCut(from, to)) cuts.push(`${from}→${to}`);
  }
  return cuts;
};

test("healing some members leaves their links to the others cut", () => {
  const network = new SimNetwork({ seed: 1, members: 4, law: calm });
  for (const cut of [0, 3]) {
    for (const other of [0, 1, 2, 3]) {
      network.cutOneWay(cut, other);
      network.cutOneWay(other, cut);
    }
  }
  network.healAmong([0, 1, 2]);
  expect(cutsOf(network)).toEqual(["0→3", "1→3", "2→3", "3→0", "3→1", "3→2"]);
});

test("the delivery of a message depends only on its link and its position there", () => {
  const law = { minDelayMs: 0, maxDelayMs: 50, lossPpm: 200_000, duplicatePpm: 200_000, reorderPpm: 50_000 };
  const alone = new SimNetwork({ seed: 9, members: 3, law });
  const busy = new SimNetwork({ seed: 9, members: 3, law });
  for (let message = 0; message < 100; message++) {
    busy.send(1, 0);
    busy.send(2, 1);
    expect(busy.send(0, 1)).toEqual(alone.send(0, 1));
  }
});

const word = (processNumber: number): PeerMessage => ({
  type: "hello",
  from: memberIdOf(1n),
  to: memberIdOf(2n),
  term: termOf(1),
  incarnation: processNumber,
});

test("a clogged link holds messages back in order, and releases each once when it is healed", () => {
  const network = new SimNetwork({ seed: 1, members: 3, law: calm });
  expect(network.hold({ from: 0, to: 1, processNumber: 1, message: word(1) })).toBe(false);
  network.clog(0);
  for (const processNumber of [1, 2])
    expect(network.hold({ from: 0, to: 1, processNumber, message: word(processNumber) })).toBe(true);
  expect(network.hold({ from: 1, to: 2, processNumber: 1, message: word(3) })).toBe(false);
  expect(network.takeReleased()).toEqual([]);
  network.healAmong([1, 2]);
  expect(network.takeReleased()).toEqual([]);
  network.healAmong([0, 1, 2]);
  expect(network.takeReleased().map(({ processNumber }) => processNumber)).toEqual([1, 2]);
  expect(network.takeReleased()).toEqual([]);
  expect(network.hold({ from: 0, to: 1, processNumber: 1, message: word(1) })).toBe(false);
});

test("a clogged link loses the messages beyond its limit", () => {
  const network = new SimNetwork({ seed: 1, members: 2, law: calm });
  network.clog(1);
  for (let processNumber = 1; processNumber <= 5_000; processNumber++)
    network.hold({ from: 0, to: 1, processNumber, message: word(processNumber) });
  network.healAmong([0, 1]);
  const released = network.takeReleased();
  expect(released.length).toBe(2_000);
  expect(released.at(-1)?.processNumber).toBe(2_000);
});
