/*
 * Encodes and decodes a peer message, as real members do with every message. The simulator does this with some
 * messages, so that it detects fields which the encoding omits.
 */
import {
  ByteSlab,
  decodePeerMessage,
  encodePeerMessage,
  type PeerMessage,
  peerCodecVersion,
} from "../../../core/index.ts";
import { firstDifference } from "../../../scenarios/first-difference.ts";

const slab = new ByteSlab();

/** Encodes and decodes a message as real members do. */
export const roundTrip = (message: PeerMessage): PeerMessage | { readonly malformed: string } =>
  decodePeerMessage(encodePeerMessage(message, peerCodecVersion, slab), slab);

/** A type counts as rare up to this many messages in a run. */
const rareMessagesMax = 24;
const rareEvery = 6;

/** Selects the messages of a run that are encoded and decoded. An even sample would seldom contain a rare type. */
export class MessageSample {
  readonly #every: number;
  readonly #seed: number;
  readonly #counts = new Map<PeerMessage["type"], { messages: number }>();

  /** @param options.every one in this many messages of a frequent type is selected; the seed decides which */
  constructor(options: { readonly every: number; readonly seed: number }) {
    this.#every = options.every;
    this.#seed = options.seed;
  }

  /** Counts the message, and returns whether it belongs to the sample. */
  selects({ type }: PeerMessage): boolean {
    const count = this.#counts.get(type) ?? { messages: 0 };
    if (count.messages === 0) this.#counts.set(type, count);
    count.messages += 1;
    const every = count.messages <= rareMessagesMax ? Math.min(rareEvery, this.#every) : this.#every;
    return (this.#seed + count.messages) % every === 0;
  }
}

/** Compares the objects themselves. Their digests use the encoder's list of fields, and would share its mistakes. */
export function changedField(sent: PeerMessage, decoded: PeerMessage): string | undefined {
  return firstDifference(sent, decoded)?.path.slice(1);
}
