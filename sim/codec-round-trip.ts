/*
 * Encodes and decodes a peer message, as real members do with every message. The simulator does this with some
 * messages, so that it detects fields which the encoding omits.
 */
import { isDeepStrictEqual } from "node:util";
import { ByteSlab, decodePeerMessage, encodePeerMessage, type PeerMessage } from "../core/index.ts";

const slab = new ByteSlab();

export const roundTrip = (message: PeerMessage): PeerMessage | { readonly malformed: string } =>
  decodePeerMessage(encodePeerMessage(message, slab), slab);

/** Most messages have one of these types. A sample of all messages would seldom contain one of another type. */
export const frequentTypes: ReadonlySet<PeerMessage["type"]> = new Set([
  "append",
  "appendAccepted",
  "heartbeat",
  "heartbeatReply",
  "propose",
  "readIndex",
  "readIndexReply",
  "snapshotChunk",
  "snapshotChunkReply",
]);

/** Compares the objects themselves. Their digests use the encoder's list of fields, and would share its mistakes. */
export function changedField(sent: PeerMessage, decoded: PeerMessage): string | undefined {
  const differs = (field: string): boolean => !isDeepStrictEqual(Reflect.get(sent, field), Reflect.get(decoded, field));
  return Object.keys(sent).find(differs) ?? Object.keys(decoded).find((field) => !(field in sent) && differs(field));
}
