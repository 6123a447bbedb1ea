/*
 * Notices that the process of a store file is blocked: it does not answer a ping. It counts the drill's own ticks instead
 * of the time, so that a stall of the drill or of the whole machine does not count.
 */
export const pingEveryMs = 250;
/** Longer than the time limit of a call, and much shorter than that of any check. */
const blockedMsMax = 3_000;
/** `start` may repair files with a tool. */
const blockedInStartMsMax = 8_000;

export class BlockWatch {
  readonly #ping: () => void;
  /** The unanswered ping: its age, and the functions that had been called before it. */
  #open: { ticks: number; readonly calls: readonly string[] } | undefined;

  constructor(ping: () => void) {
    this.#ping = ping;
  }

  answered(): void {
    this.#open = undefined;
  }

  /**
   * Call it every `pingEveryMs`.
   *
   * @param calls the functions of the file that have not returned
   * @returns the functions that may block the process, and the limit that it has exceeded; undefined if it is not blocked
   */
  tick(calls: readonly string[]): { readonly calls: readonly string[]; readonly limitMs: number } | undefined {
    if (this.#open === undefined) {
      this.#open = { ticks: 0, calls: [...new Set(calls)].sort() };
      this.#ping();
      return undefined;
    }
    const limitMs = this.#open.calls.includes("start") ? blockedInStartMsMax : blockedMsMax;
    return ++this.#open.ticks * pingEveryMs > limitMs ? { calls: this.#open.calls, limitMs } : undefined;
  }
}
