/*
 * Chooses the reads that get a point. A program reads far more often than it writes, and a failed read needs a whole run.
 */

/** Whether the sample has the nth item: it has all at first, and then this many in each doubling. */
const isSampled = (count: number, perDoubling: number): boolean =>
  count % Math.max(1, 2 ** (31 - Math.clz32(count)) / perDoubling) === 0;

const perDoubling = { ofFile: 2, ofCommand: 16 };

/** One for each machine. */
export class ReadSample {
  readonly #counts = new WeakMap<object, number>();

  /** Counts a read. Each command has its own counts, so the points of a check do not depend on the drivers. */
  takes({ openFile, command }: { readonly openFile: object; readonly command: object }): boolean {
    return (
      isSampled(this.#count(openFile), perDoubling.ofFile) && isSampled(this.#count(command), perDoubling.ofCommand)
    );
  }

  #count(key: object): number {
    const count = (this.#counts.get(key) ?? 0) + 1;
    this.#counts.set(key, count);
    return count;
  }
}
