/*
 * A set of offsets, stored as ranges: the part of a file that has blocks on the disk.
 */
import { firstIndex } from "../binary-search.ts";

/** In bytes. `end` is the first offset after the range. */
export interface Range {
  readonly start: number;
  readonly end: number;
}

/** All offsets of any file. */
export const wholeFile: Range = { start: 0, end: Number.POSITIVE_INFINITY };

/** The number of bytes in ranges that do not overlap. */
export const bytesIn = (ranges: readonly Range[]): number =>
  ranges.reduce((sum, { start, end }) => sum + end - start, 0);

const hasBytes = ({ start, end }: Range): boolean => start < end;

/** Its cost depends on the number of ranges, and not on their length. */
export class Extents {
  /** Ascending. No range is empty, and no two touch. */
  readonly #ranges: Range[];
  #sizeBytes: number;

  constructor(original?: Extents) {
    this.#ranges = original === undefined ? [] : [...original.#ranges];
    this.#sizeBytes = bytesIn(this.#ranges);
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** Ascending. Later changes leave the result as it is. */
  get ranges(): readonly Range[] {
    return [...this.#ranges];
  }

  add({ start, end }: Range): void {
    this.#replace({ start, end }, (first, last) => [
      { start: Math.min(start, first.start), end: Math.max(end, last.end) },
    ]);
  }

  remove({ start, end }: Range): void {
    this.#replace({ start, end }, (first, last) =>
      [
        { start: first.start, end: start },
        { start: end, end: last.end },
      ].filter(hasBytes),
    );
  }

  /** Moves all offsets from `from` on, so that they begin at `to`. They replace the offsets there. */
  shift({ from, to }: { readonly from: number; readonly to: number }): void {
    const moved = this.#ranges.filter(({ end }) => end > from);
    this.remove({ ...wholeFile, start: Math.min(from, to) });
    for (const { start, end } of moved) this.add({ start: Math.max(start, from) + to - from, end: end + to - from });
  }

  /** The parts of a range that are not in the set, in ascending order. */
  gapsIn(range: Range): readonly Range[] {
    const present = this.#ranges.slice(...this.#touching(range));
    const starts = [range.start, ...present.map(({ end }) => end)];
    return starts.map((start, position) => ({ start, end: present[position]?.start ?? range.end })).filter(hasBytes);
  }

  /** Replaces the ranges that touch this one. If there is none, `replacement` gets the range itself. */
  #replace(range: Range, replacement: (first: Range, last: Range) => readonly Range[]): void {
    if (!hasBytes(range)) return;
    const [from, to] = this.#touching(range);
    const old = this.#ranges.slice(from, to);
    const made = replacement(old[0] ?? range, old.at(-1) ?? range);
    this.#ranges.splice(from, old.length, ...made);
    this.#sizeBytes += bytesIn(made) - bytesIn(old);
  }

  #touching({ start, end }: Range): [from: number, to: number] {
    return [firstIndex(this.#ranges, (it) => it.end >= start), firstIndex(this.#ranges, (it) => it.start > end)];
  }
}
