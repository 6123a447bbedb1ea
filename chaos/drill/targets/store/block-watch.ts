/*
 * Notices that the process of a store file is blocked: it does not answer a ping. It counts the drill's own ticks instead
 * of the time, so that a stall of the drill or of the whole machine does not count.
 */
export const pingEveryMs = 250;
/** Longer than the time limit of a call, and much shorter than that of any check. */
export const blockedMsMax = 3_000;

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
   * @returns the functions that may block the process; undefined if it is not blocked
   */
  tick(calls: readonly string[]): readonly string[] | undefined {
    if (this.#open === undefined) {
      this.#open = { ticks: 0, calls: [...new Set(calls)].sort() };
      this.#ping();
      return undefined;
    }
    // `start` may repair files with a tool. It has a time limit of its own.
    if (this.#open.calls.includes("start") && calls.includes("start")) return undefined;
    return ++this.#open.ticks * pingEveryMs > blockedMsMax ? this.#open.calls : undefined;
  }
}
