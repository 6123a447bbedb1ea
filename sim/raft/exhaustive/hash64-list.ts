/*
 * A list of 64-bit hashes in two columns of 32-bit integers, with one hash for each item and renaming. The hash of a
 * state is the sum of the hashes of its parts, for each half separately. So the order of the parts does not matter, and
 * a step can subtract the old part and add the new one.
 */
export class Hash64List {
  /** Number of hashes for each item. */
  readonly width: number;
  low = new Int32Array(1 << 12);
  high = new Int32Array(1 << 12);
  #length = 0;

  constructor(width: number) {
    this.width = width;
  }

  /** Adds the hash for the next renaming of the current item, or for the first renaming of the next item. */
  push(low: number, high: number): void {
    if (this.#length === this.low.length) {
      this.low = doubled(this.low);
      this.high = doubled(this.high);
    }
    this.low[this.#length] = low;
    this.high[this.#length] = high;
    this.#length += 1;
  }
}

export function doubled(column: Int32Array<ArrayBuffer>): Int32Array<ArrayBuffer> {
  const larger = new Int32Array(column.length * 2);
  larger.set(column);
  return larger;
}
