/*
 * Links with limited bandwidth between members. Messages on a link arrive in order, so a message waits for all earlier
 * ones. Each direction between two members is a separate link.
 */
import { encodePeerMessage } from "../../core/peer/codec.ts";
import type { PeerMessage } from "../../core/peer/message.ts";

export class NarrowLinks {
  readonly #bytesPerTick: number;
  readonly #isNarrow: (message: PeerMessage) => boolean;
  readonly #links = new Map<string, { message: PeerMessage; bytesLeft: number }[]>();

  /** A message for which `isNarrow` is false takes no bandwidth. */
  constructor(options: { readonly bytesPerTick: number; readonly isNarrow?: (message: PeerMessage) => boolean }) {
    this.#bytesPerTick = options.bytesPerTick;
    this.#isNarrow = options.isNarrow ?? (() => true);
  }

  send(message: PeerMessage): void {
    const name = `${message.from}→${message.to}`;
    const link = this.#links.get(name) ?? [];
    this.#links.set(name, link);
    link.push({ message, bytesLeft: this.#isNarrow(message) ? encodePeerMessage(message).length : 0 });
  }

  /** Transmits for one tick. Returns the messages that have arrived completely, in order for each link. */
  tick(): PeerMessage[] {
    const arrived: PeerMessage[] = [];
    for (const link of this.#links.values()) {
      let bytes = this.#bytesPerTick;
      for (let first = link[0]; first !== undefined && bytes > 0; first = link[0]) {
        const carried = Math.min(bytes, first.bytesLeft);
        bytes -= carried;
        first.bytesLeft -= carried;
        if (first.bytesLeft > 0) break;
        arrived.push(first.message);
        link.shift();
      }
    }
    return arrived;
  }
}
