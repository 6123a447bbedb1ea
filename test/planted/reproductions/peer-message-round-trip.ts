/*
 * Peer messages keep rare values in their encoding: the flag of a leadership transfer, and a negative lease id.
 */
import { expect } from "vitest";
import { indexOf, leaseIdOf, memberIdOf, termOf } from "../../../core/ids.ts";
import { decodePeerMessage, encodePeerMessage } from "../../../core/peer/codec.ts";
import type { PeerMessage } from "../../../core/peer/message.ts";

export function reproduce(): void {
  const address = { from: memberIdOf(1n), to: memberIdOf(2n) };
  const messages: readonly PeerMessage[] = [
    { type: "vote", ...address, term: termOf(2), lastIndex: indexOf(5), lastTerm: termOf(1), transfer: true },
    { type: "leaseRenew", ...address, callId: 1, incarnation: 1, leaseId: leaseIdOf(-7n) },
  ];
  for (const message of messages) expect(decodePeerMessage(encodePeerMessage(message))).toEqual(message);
}
