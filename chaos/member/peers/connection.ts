/*
 * The sending side of one established connection to another member. It writes frames and probes, and reads the answers.
 * Probes are answered in order, so their count shows which frames have arrived.
 */
import type { Socket } from "node:net";
import type { PeerCodecVersion } from "../../../core/index.ts";
import { probeAnswer, probeFrame, progressMark, refused } from "./stream.ts";

export interface ConnectionEvents {
  /** The other member has read more. `roundTripMs` is undefined unless it answered a timed probe. */
  readonly onAnswer: (roundTripMs: number | undefined) => void;
  readonly onRefusal: (reason: string) => void;
  /** The other side does not speak this protocol. */
  readonly onForeign: () => void;
}

/** Interval between calls of {@link PeerConnection.tick}. */
export const probeMs = 500;
/** A probe follows after this many bytes of frames. */
const bytesPerProbe = 64 * 1024;

export class PeerConnection {
  readonly socket: Socket;
  readonly version: PeerCodecVersion;
  readonly #events: ConnectionEvents;
  #probes = 0;
  #answers = 0;
  /** The probe whose round trip is being measured. */
  #timed: { readonly probe: number; readonly sentMs: number } | undefined;
  /** The last probe that was sent because of {@link bytesPerProbe}. */
  #probeAfterData = 0;
  #bytesSinceProbe = 0;
  #silentTicks = 0;

  constructor(
    socket: Socket,
    greeting: { readonly version: PeerCodecVersion; readonly bytes: Uint8Array },
    events: ConnectionEvents,
  ) {
    this.socket = socket;
    this.#events = events;
    this.version = greeting.version;
    socket.write(greeting.bytes);
    this.#probe();
    socket.on("data", (piece: Buffer) => this.#receive(piece));
  }

  /** Time without an answer. It is counted in ticks, so a pause of this process is not taken for silence of the other. */
  get silentMs(): number {
    return this.#silentTicks * probeMs;
  }

  /** True while a large amount of written data has not arrived. */
  get isDelivering(): boolean {
    return this.#answers < this.#probeAfterData;
  }

  tick(): void {
    this.#silentTicks += 1;
    this.#probe();
  }

  /** @returns the length of the frame */
  write(frame: readonly Uint8Array[]): number {
    let sizeBytes = 0;
    this.socket.cork();
    for (const piece of frame) {
      this.socket.write(piece);
      sizeBytes += piece.length;
    }
    this.#bytesSinceProbe += sizeBytes;
    if (this.#bytesSinceProbe >= bytesPerProbe) this.#probeAfterData = this.#probe();
    this.socket.uncork();
    return sizeBytes;
  }

  /** @returns the number of the probe, from 1 */
  #probe(): number {
    this.#probes += 1;
    this.#bytesSinceProbe = 0;
    this.#timed ??= { probe: this.#probes, sentMs: performance.now() };
    this.socket.write(probeFrame);
    return this.#probes;
  }

  #receive(piece: Buffer): void {
    let position = 0;
    for (; piece[position] === probeAnswer || piece[position] === progressMark; position++) {
      // The mark takes back the answer before it.
      this.#answers += piece[position] === probeAnswer ? 1 : -1;
    }
    if (position === piece.length) this.#answered();
    else if (piece[position] === refused) this.#events.onRefusal(piece.toString("utf8", position + 1));
    else this.#events.onForeign();
  }

  #answered(): void {
    this.#silentTicks = 0;
    const timed = this.#timed;
    const isTimed = timed !== undefined && this.#answers >= timed.probe;
    if (isTimed) this.#timed = undefined;
    this.#events.onAnswer(isTimed ? performance.now() - timed.sentMs : undefined);
  }
}
