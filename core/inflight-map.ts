/*
 * A Map for requests in progress: many entries that are deleted soon after they were set.
 *
 * V8 replaces the table of a Map after some deletions, and the old table keeps its entries and a link to the new one. Once
 * one table is in the old generation, the chain of all later tables survives each minor collection, with the finished
 * requests in them. That was 1.5 KB for each put. Moving the entries to a new Map ends the chain.
 */

/** Entries that are set between two moves, at least. */
const setsPerMapMin = 512;

/** Keeps the order of insertion. Entries may be deleted during an iteration, but not set. */
export class InflightMap<Key, Value> {
  #entries = new Map<Key, Value>();
  #setsLeft = setsPerMapMin;

  get size(): number {
    return this.#entries.size;
  }

  get(key: Key): Value | undefined {
    return this.#entries.get(key);
  }

  set(key: Key, value: Value): void {
    this.#entries.set(key, value);
    this.#setsLeft -= 1;
    if (this.#setsLeft > 0) return;
    this.#entries = new Map(this.#entries);
    // A move copies each entry, so a large map moves less often.
    this.#setsLeft = Math.max(setsPerMapMin, 4 * this.#entries.size);
  }

  delete(key: Key): boolean {
    return this.#entries.delete(key);
  }

  clear(): void {
    this.#entries.clear();
  }

  values(): Iterable<Value> {
    return this.#entries.values();
  }

  [Symbol.iterator](): Iterator<[Key, Value]> {
    return this.#entries[Symbol.iterator]();
  }
}
