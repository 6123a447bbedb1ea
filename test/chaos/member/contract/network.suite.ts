/*
 * What a member requires from its network, simulated or real: a message arrives unchanged or not at all, a cut link
 * carries nothing, and a message reaches only the incarnation to which it was sent.
 */
import { describe, expect, test } from "vitest";
import type { MemberId } from "../../../../core/ids.ts";
import { indexOf, termOf } from "../../../../core/ids.ts";
import type { PeerMessage } from "../../../../core/peer/message.ts";

export interface NetworkSubject {
  /** Three members, in id order. */
  readonly members: readonly [MemberId, MemberId, MemberId];
  /** From `message.from` to `message.to`. */
  send(message: PeerMessage): void;
  /** The messages that the current incarnation of the member has received, in order. */
  received(member: MemberId): readonly PeerMessage[];
  /** Waits until every message in flight has arrived or is lost. */
  settle(): Promise<void>;
  cutOneWay(link: { readonly from: MemberId; readonly to: MemberId }): Promise<void>;
  healAll(): Promise<void>;
  /** Ends the member's process and starts it again. */
  restart(member: MemberId): Promise<void>;
  close(): Promise<void>;
}

export interface NetworkContract {
  readonly name: string;
  /** A network that does not lose, repeat or reorder messages by itself. */
  open(): Promise<NetworkSubject>;
}

export function networkSuite(contract: NetworkContract): void {
  const withNetwork = async (body: (network: NetworkSubject) => Promise<void>): Promise<void> => {
    const network = await contract.open();
    try {
      await body(network);
    } finally {
      await network.close();
    }
  };
  const heartbeat = (from: MemberId, to: MemberId, number: number): PeerMessage => ({
    type: "heartbeat",
    from,
    to,
    term: termOf(3),
    commitIndex: indexOf(number),
    toIncarnation: 0,
    readRound: 0,
    knownMatch: undefined,
  });
  const arrived = (network: NetworkSubject, member: MemberId): number[] =>
    network.received(member).map((message) => (message.type === "heartbeat" ? message.commitIndex : -1));

  describe(`network: ${contract.name}`, () => {
    test("a message arrives unchanged", () =>
      withNetwork(async (network) => {
        const [first, second] = network.members;
        const message: PeerMessage = {
          type: "append",
          from: first,
          to: second,
          term: termOf(7),
          prevIndex: indexOf(41),
          prevTerm: termOf(6),
          entries: [
            { index: indexOf(42), term: termOf(7), kind: "empty", data: new Uint8Array(0) },
            { index: indexOf(43), term: termOf(7), kind: "command", data: Uint8Array.from([0, 1, 127, 128, 255]) },
          ],
          commitIndex: indexOf(41),
          toIncarnation: 1,
        };
        network.send(message);
        await network.settle();
        expect(network.received(second)).toEqual([message]);
        expect(network.received(first)).toEqual([]);
      }));

    test("messages on one link arrive in the order in which they were sent", () =>
      withNetwork(async (network) => {
        const [first, second] = network.members;
        for (let number = 1; number <= 50; number++) network.send(heartbeat(first, second, number));
        await network.settle();
        expect(arrived(network, second)).toEqual(Array.from({ length: 50 }, (_none, position) => position + 1));
      }));

    test("a link that is cut in one direction carries messages only in the other", () =>
      withNetwork(async (network) => {
        const [first, second, third] = network.members;
        await network.cutOneWay({ from: first, to: second });
        network.send(heartbeat(first, second, 1));
        network.send(heartbeat(second, first, 2));
        network.send(heartbeat(first, third, 3));
        await network.settle();
        expect(arrived(network, second)).toEqual([]);
        expect(arrived(network, first)).toEqual([2]);
        expect(arrived(network, third)).toEqual([3]);
      }));

    test("a healed link carries new messages", () =>
      withNetwork(async (network) => {
        const [first, second] = network.members;
        await network.cutOneWay({ from: first, to: second });
        await network.healAll();
        // A real link may need several attempts to connect again. The test requires only that messages arrive in the
        // end.
        for (let number = 1; number <= 50 && arrived(network, second).length === 0; number++) {
          network.send(heartbeat(first, second, number));
          await network.settle();
        }
        expect(arrived(network, second).length).toBeGreaterThan(0);
      }));

    test("a message to a previous incarnation is never received by the next one", () =>
      withNetwork(async (network) => {
        const [first, second] = network.members;
        network.send(heartbeat(first, second, 1));
        await network.restart(second);
        await network.settle();
        expect(arrived(network, second)).toEqual([]);
      }));
  });
}
