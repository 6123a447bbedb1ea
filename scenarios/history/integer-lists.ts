/*
 * A set of lists of 32-bit integers. All lists are in one typed array, so millions of them cost little more than their
 * integers.
 */

const slotsMin = 2 ** 8;

export class IntegerLists {
  /** Each list: its length, then its integers. */
  #words = new Int32Array(2 ** 10);
  #used = 0;
  /** An open hash table: the position of a list in `#words` plus 1, or 0. At most half of it is in use. */
  #slots = new Int32Array(slotsMin);
  #count = 0;

  /** Number of integers that the lists take. A list that is added next gets this position. */
  get used(): number {
    return this.#used;
  }

  clear(): void {
    if (this.#slots.length > 16 * Math.max(this.#count, slotsMin)) this.#slots = new Int32Array(slotsMin);
    else if (this.#count > 0) this.#slots.fill(0);
    this.#used = 0;
    this.#count = 0;
  }

  /** Adds the integers of `source` in [start, end) unless the set has that list. Returns the position of the list. */
  positionOf(source: readonly number[], start: number, end: number): number {
    const length = end - start;
    let hash = length;
    for (let at = start; at < end; at++) hash = mixed(hash, source[at] as number);
    let slot = hash & (this.#slots.length - 1);
    for (let found = this.#slots[slot] as number; found !== 0; found = this.#slots[slot] as number) {
      if (this.#equals(found - 1, source, start, length)) return found - 1;
      slot = (slot + 1) & (this.#slots.length - 1);
    }
    if (this.#used + length >= this.#words.length) this.#words = enlarged(this.#words, length + 1);
    const position = this.#used;
    this.#slots[slot] = position + 1;
    this.#words[this.#used++] = length;
    for (let at = start; at < end; at++) this.#words[this.#used++] = source[at] as number;
    if (++this.#count * 2 > this.#slots.length) this.#rehash();
    return position;
  }

  lengthAt(position: number): number {
    return this.#words[position] as number;
  }

  itemAt(position: number, index: number): number {
    return this.#words[position + 1 + index] as number;
  }

  /** Returns a view of the list, which the caller must not change. */
  listAt(position: number): Int32Array {
    return this.#words.subarray(position + 1, position + 1 + this.lengthAt(position));
  }

  #equals(position: number, source: readonly number[], start: number, length: number): boolean {
    if (this.#words[position] !== length) return false;
    for (let at = 0; at < length; at++) if (this.#words[position + 1 + at] !== source[start + at]) return false;
    return true;
  }

  #rehash(): void {
    const slots = new Int32Array(this.#slots.length * (this.#slots.length < 2 ** 20 ? 4 : 2));
    for (let position = 0; position < this.#used; position += 1 + this.lengthAt(position)) {
      const length = this.lengthAt(position);
      let hash = length;
      for (let index = 0; index < length; index++) hash = mixed(hash, this.itemAt(position, index));
      let slot = hash & (slots.length - 1);
      while (slots[slot] !== 0) slot = (slot + 1) & (slots.length - 1);
      slots[slot] = position + 1;
    }
    this.#slots = slots;
  }
}

/** Returns a copy of twice the size, with space for at least that many more integers. */
export function enlarged(words: Int32Array, more: number): Int32Array<ArrayBuffer> {
  const larger = new Int32Array(Math.max(words.length * 2, words.length + more));
  larger.set(words);
  return larger;
}

function mixed(hash: number, integer: number): number {
  const product = Math.imul(hash ^ integer, 0x9e3779b1);
  return product ^ (product >>> 15);
}
