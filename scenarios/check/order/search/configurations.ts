/*
 * A set of the configurations that a search has tried, with a fixed limit for its memory. A configuration is a list of
 * 32-bit integers. All entries are in one typed array, so a set of millions of them costs no more than their integers.
 */

/** 2^26 integers are 256 MiB. */
const wordsMax = 2 ** 26;

export class ConfigurationSet {
  /** Each entry: its length, then its integers. */
  #words = new Int32Array(2 ** 10);
  #used = 0;
  /** An open hash table: the position of an entry in `#words` plus 1, or 0. At most half of it is in use. */
  #slots = new Int32Array(2 ** 8);
  #count = 0;

  /** True if the memory limit is reached. The set then accepts no further entry. */
  get isFull(): boolean {
    return this.#used > wordsMax - 2 ** 20;
  }

  clear(): void {
    if (this.#count > 0) this.#slots.fill(0);
    this.#used = 0;
    this.#count = 0;
  }

  /** Adds the first `length` integers of `entry`. Returns false if the set already contained them. */
  add(entry: readonly number[], length: number): boolean {
    let slot = hashOf(entry, length) & (this.#slots.length - 1);
    for (;;) {
      const found = this.#slots[slot] as number;
      if (found === 0) break;
      if (this.#equals(found - 1, entry, length)) return false;
      slot = (slot + 1) & (this.#slots.length - 1);
    }
    if (this.#used + length >= this.#words.length) this.#words = doubled(this.#words, length);
    this.#slots[slot] = this.#used + 1;
    this.#words[this.#used++] = length;
    for (let at = 0; at < length; at++) this.#words[this.#used++] = entry[at] as number;
    this.#count++;
    if (this.#count * 2 > this.#slots.length) this.#rehash();
    return true;
  }

  #equals(position: number, entry: readonly number[], length: number): boolean {
    if (this.#words[position] !== length) return false;
    for (let at = 0; at < length; at++) if (this.#words[position + 1 + at] !== entry[at]) return false;
    return true;
  }

  #rehash(): void {
    const slots = new Int32Array(this.#slots.length * 4);
    for (let position = 0; position < this.#used; position += 1 + (this.#words[position] as number)) {
      const length = this.#words[position] as number;
      let slot = hashOf(this.#words.subarray(position + 1, position + 1 + length), length) & (slots.length - 1);
      while (slots[slot] !== 0) slot = (slot + 1) & (slots.length - 1);
      slots[slot] = position + 1;
    }
    this.#slots = slots;
  }
}

function doubled(words: Int32Array, more: number): Int32Array<ArrayBuffer> {
  const larger = new Int32Array(Math.max(words.length * 2, words.length + more + 1));
  larger.set(words);
  return larger;
}

function hashOf(entry: ArrayLike<number>, length: number): number {
  let hash = length;
  for (let at = 0; at < length; at++) {
    hash = Math.imul(hash ^ (entry[at] as number), 0x9e3779b1);
    hash ^= hash >>> 15;
  }
  return hash >>> 0;
}
