/*
 * Remembers when a node has written its last lines. Most logs have no exact times, and an old line explains no crash.
 */

/** The log of an ended process has at most this many lines. */
const linesMax = 8_000;

/** Equal lines share the time of the last one. */
export class LineTimes {
  readonly #lines: [line: string, atMs: number][] = [];

  note(line: string, nowMs: number): void {
    if (this.#lines.push([line, nowMs]) > 2 * linesMax) this.#lines.splice(0, linesMax);
  }

  /** A forgotten line is infinitely old. */
  agesOf(log: readonly string[], nowMs: number): number[] {
    const times = new Map(log.length === 0 ? [] : this.#lines);
    return log.map((line) => nowMs - (times.get(line) ?? Number.NEGATIVE_INFINITY));
  }
}
