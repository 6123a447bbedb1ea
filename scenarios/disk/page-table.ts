/*
 * The pages of a file by their positions. Copies share chunks of the table until they change them, so a copy of a file
 * of 50 MB costs a hundred references.
 */

import { assert } from "../../core/index.ts";

/** The chunk with the number n begins at n times this position. */
export const pagesPerChunk = 128;
const chunkOf = (index: number): number => Math.floor(index / pagesPerChunk);

/** Some neighbouring pages, by their positions in the file. */
export type PageChunk = ReadonlyMap<number, Uint8Array>;

/** No chunk of a table is empty. */
export function numberOfChunk(chunk: PageChunk): number {
  const [index] = chunk.keys();
  assert(index !== undefined, "a chunk has a page");
  return chunkOf(index);
}

/** Like a `Map`, but in no defined order. */
export class PageTable {
  readonly #chunks: Map<number, PageChunk>;
  /** The chunks to which only this table refers. */
  readonly #own = new Map<number, Map<number, Uint8Array>>();
  #size: number;

  constructor(original?: PageTable) {
    this.#chunks = new Map(original === undefined ? [] : original.#chunks);
    this.#size = original?.size ?? 0;
    if (original !== undefined) original.#own.clear();
  }

  get size(): number {
    return this.#size;
  }

  get(index: number): Uint8Array | undefined {
    return this.#chunks.get(chunkOf(index))?.get(index);
  }

  set(index: number, page: Uint8Array): void {
    const chunk = this.#writable(index);
    if (!chunk.has(index)) this.#size += 1;
    chunk.set(index, page);
  }

  /** Shares a chunk of another table. This one must have none of its positions. */
  adopt(chunk: PageChunk): void {
    this.#chunks.set(numberOfChunk(chunk), chunk);
    this.#size += chunk.size;
  }

  delete(index: number): void {
    const chunk = this.#writable(index);
    if (chunk.delete(index)) this.#size -= 1;
    if (chunk.size > 0) return;
    this.#chunks.delete(chunkOf(index));
    this.#own.delete(chunkOf(index));
  }

  /** The pages from the position `first` on, and before `end`. */
  *between(first: number, end: number): Generator<readonly [number, Uint8Array]> {
    for (const [key, chunk] of this.#chunks) {
      if (key < chunkOf(first) || key > chunkOf(end)) continue;
      for (const entry of chunk) if (entry[0] >= first && entry[0] < end) yield entry;
    }
  }

  /** Ascending. They never change afterwards. */
  chunks(): readonly PageChunk[] {
    this.#own.clear();
    return [...this.#chunks].sort(([a], [b]) => a - b).map(([, chunk]) => chunk);
  }

  /** The positions at which the tables do not share a page. */
  *differences(other: PageTable): Generator<number> {
    for (const [key, chunk] of this.#chunks) {
      const theirs = other.#chunks.get(key);
      if (theirs !== chunk) for (const [index, page] of chunk) if (theirs?.get(index) !== page) yield index;
    }
    for (const [key, theirs] of other.#chunks) {
      const chunk = this.#chunks.get(key);
      if (theirs !== chunk) for (const index of theirs.keys()) if (!chunk?.has(index)) yield index;
    }
  }

  #writable(index: number): Map<number, Uint8Array> {
    const own = this.#own.get(chunkOf(index));
    if (own !== undefined) return own;
    const copy = new Map(this.#chunks.get(chunkOf(index)));
    this.#chunks.set(chunkOf(index), copy);
    this.#own.set(chunkOf(index), copy);
    return copy;
  }
}
