/*
 * Counts the memory of answers between the core and the socket. The core builds no further large answer while these
 * fill its limit; see core/mvcc/answer-memory.ts. So that one client cannot block all others, an answer that its client
 * has stopped reading is dropped when another one needs the memory.
 */

/**
 * An answer is stalled if nothing of it could be sent for this long. Linux takes more only after the client has read
 * about a third of the send buffer, which has up to 4 MB.
 */
export const stalledMs = 30_000;

export interface HeldAnswer {
  /** Call it when the sending begins, and after each part. An answer cannot stall before the first call. */
  noteProgress(): void;
  /** The answer is sent or given up. Further calls have no effect. */
  release(): void;
}

interface Holding {
  readonly bytes: number;
  readonly drop: () => void;
  progressMs: number;
}

export class UnsentAnswers {
  readonly #bytesMax: number;
  readonly #held = new Set<Holding>();
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** @param drop ends the response or the connection of a stalled answer */
  hold(bytes: number, drop: () => void = () => {}): HeldAnswer {
    const holding = { bytes, drop, progressMs: Number.POSITIVE_INFINITY };
    this.#held.add(holding);
    this.#bytes += bytes;
    return {
      noteProgress: () => {
        holding.progressMs = performance.now();
      },
      release: () => this.#release(holding),
    };
  }

  /** Drops stalled answers, the oldest first, until at most `bytesMax` are held. Returns the bytes that stay. */
  shrinkTo(bytesMax: number): number {
    if (this.#bytes <= bytesMax) return this.#bytes;
    for (const holding of this.#held) {
      if (performance.now() - holding.progressMs < stalledMs) continue;
      this.#release(holding);
      // The core asks within a step, and the end of a call can cause another step.
      queueMicrotask(holding.drop);
      if (this.#bytes <= bytesMax) break;
    }
    return this.#bytes;
  }

  /** For answers whose size the core does not limit, such as lists of leases. It may drop stalled answers. */
  isFull(): boolean {
    return this.shrinkTo(this.#bytesMax) > this.#bytesMax;
  }

  #release(holding: Holding): void {
    if (this.#held.delete(holding)) this.#bytes -= holding.bytes;
  }
}
