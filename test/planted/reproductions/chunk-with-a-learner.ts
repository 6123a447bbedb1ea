/*
 * The encoding of a snapshot chunk keeps a learner apart from the voters.
 */
import { expect } from "vitest";
import { indexOf, memberIdOf, termOf } from "../../../core/ids.ts";
import { decodePeerMessage, encodePeerMessage } from "../../../core/peer/codec.ts";

export function reproduce(): void {
  const [from, to, term] = [memberIdOf(1n), memberIdOf(2n), termOf(1)];
  const place = { transferId: 1, snapshotIndex: indexOf(9), snapshotTerm: term, chunk: 0, last: true };
  const configuration = { voters: [from], outgoing: [], learners: [to] };
  const bytes = Uint8Array.of(1);
  const encoded = encodePeerMessage({ type: "snapshotChunk", from, to, term, ...place, configuration, bytes });
  expect(decodePeerMessage(encoded)).toMatchObject({ configuration });
}
