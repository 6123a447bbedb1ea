/*
 * Encodes and decodes a peer message, as real members do with every message. The simulator does this with some
 * messages, so that it detects fields which the encoding omits.
 */
import { ByteSlab, decodePeerMessage, encodePeerMessage, type PeerMessage } from "../core/index.ts";

const slab = new ByteSlab();

export const roundTrip = (message: PeerMessage): PeerMessage | { readonly malformed: string } =>
  decodePeerMessage(encodePeerMessage(message, slab), slab);
