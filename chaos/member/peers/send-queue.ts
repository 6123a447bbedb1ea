/*
 * Holds the encoded messages that wait for one connection, and joins them into frames. The queue is bounded. When it is
 * full, the oldest message is dropped, because newer ones carry newer state.
 */
import { frameOf } from "./stream.ts";

const messagesMax = 4_096;
/** The receiver handles a frame only when it is complete, and then in one turn. A larger message has a frame of its own. */
const frameBytesMax = 256 * 1024;

export class SendQueue {
  readonly #bytesMax: number;
  #messages: Uint8Array[] = [];
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get isEmpty(): boolean {
    return this.#messages.length === 0;
  }

  /** @returns the number of messages that were dropped */
  add(message: Uint8Array): number {
    this.#messages.push(message);
    this.#bytes += message.length;
    let dropped = 0;
    for (; this.#messages.length > messagesMax || this.#bytes > this.#bytesMax; dropped++) {
      this.#bytes -= this.#messages.shift()?.length ?? 0;
    }
    return dropped;
  }

  /** Removes the oldest messages, and returns the pieces of their frame. */
  takeFrame(): readonly Uint8Array[] {
    let count = 0;
    let sizeBytes = 0;
    for (const { length } of this.#messages) {
      if (count > 0 && sizeBytes + length > frameBytesMax) break;
      count += 1;
      sizeBytes += length;
    }
    this.#bytes -= sizeBytes;
    return frameOf(this.#messages.splice(0, count), sizeBytes);
  }

  clear(): void {
    this.#messages = [];
    this.#bytes = 0;
  }
}
