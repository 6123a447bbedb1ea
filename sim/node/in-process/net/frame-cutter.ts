/*
 * Finds the ends of the frames in one direction of a connection of HTTP/2. It holds no byte back, so bytes of another
 * protocol pass at once too. Source: RFC 9113 §4.1.
 */

import { uint32At } from "../../../../core/wire/http2/buffers.ts";
import { frameHeadBytes, frameTypes, preface } from "../../../../core/wire/http2/frames.ts";

/** Up to the error code of GOAWAY. */
const keptBytes = frameHeadBytes + 8;

/** One direction of a connection. */
export class FrameCutter {
  readonly #onFrame: (type: number, goawayCode: number | undefined) => void;
  readonly #start = new Uint8Array(keptBytes);
  /** The bytes of the present frame that have passed. Negative inside the preface. */
  #passed: number;

  /** @param onFrame is called when the last byte of a frame passes */
  constructor(sender: "client" | "server", onFrame: (type: number, goawayCode: number | undefined) => void) {
    this.#passed = sender === "client" ? -preface.length : 0;
    this.#onFrame = onFrame;
  }

  /** Returns the next bytes in pieces. No piece goes beyond the end of a frame. */
  cut(bytes: Uint8Array): Uint8Array[] {
    const pieces: Uint8Array[] = [];
    let from = 0;
    for (let at = 0; at < bytes.length;) {
      const count = this.#passed < keptBytes ? 1 : Math.min(this.#frameBytes - this.#passed, bytes.length - at);
      if (this.#passed >= 0 && this.#passed < keptBytes) this.#start[this.#passed] = bytes[at] ?? 0;
      this.#passed += count;
      at += count;
      if (this.#passed !== this.#frameBytes) continue;
      const type = this.#start[3] ?? 0;
      this.#passed = 0;
      this.#onFrame(type, type === frameTypes.goAway ? uint32At(this.#start, keptBytes - 4) : undefined);
      pieces.push(bytes.subarray(from, at));
      from = at;
    }
    return from < bytes.length ? [...pieces, bytes.subarray(from)] : pieces;
  }

  /** Wrong until the head has passed, but never below its size. */
  get #frameBytes(): number {
    return frameHeadBytes + (uint32At(this.#start, 0) >>> 8);
  }
}
