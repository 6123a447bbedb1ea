/*
 * A sparse sequence of bytes. A page never changes once it is stored, so copies share their pages. Pages that were
 * never written take no memory: a preallocated log of 64 MB costs nothing.
 */
import { unreachable } from "../../core/index.ts";
import { Extents, type Range, wholeFile } from "./extents.ts";
import { numberOfChunk, type PageChunk, PageTable, pagesPerChunk } from "./page-table.ts";

/** The unit in which Linux caches a file and writes it back. A block of the file system has the same size. */
export const pageBytes = 4096;
/** A disk writes a sector completely or not at all. */
export const sectorBytes = 512;
/** What a hole shows. */
export const emptyPage: Uint8Array = new Uint8Array(pageBytes);

/** The offset of the page that contains this offset. */
export const pageStartOf = (offset: number): number => Math.floor(offset / pageBytes) * pageBytes;
const nextBorderOf = (offset: number): number => Math.ceil(offset / pageBytes) * pageBytes;
/** The pages that have a byte of the range. */
export const pagesAround = ({ start, end }: Range): Range => ({ start: pageStartOf(start), end: nextBorderOf(end) });
/** The pages that have only bytes of the range. If there is none, `end` is not after `start`. */
export const pagesWithin = ({ start, end }: Range): Range => ({ start: nextBorderOf(start), end: pageStartOf(end) });

/** A change of the size or the blocks of a file that writes no data. All offsets but `size` are borders of pages. */
export type LayoutChange =
  | { readonly type: "resize"; readonly size: number }
  /** ext4 journals the size of an append. Its data can arrive later. */
  | { readonly type: "grow"; readonly size: number }
  | ({ readonly type: "reserve" } & Range)
  | ({ readonly type: "punch" } & Range)
  /** The rest of the file moves. */
  | { readonly type: "shift"; readonly from: number; readonly to: number };

export class Pages {
  /** The pages that were written or reserved. */
  readonly blocks: Extents;
  /** By their position in the file. The bytes after `size` are zeros. */
  readonly #pages: PageTable;
  #size: number;

  constructor(original?: Pages) {
    this.#pages = new PageTable(original === undefined ? undefined : original.#pages);
    this.blocks = new Extents(original?.blocks);
    this.#size = original?.size ?? 0;
  }

  /** Shares the result of `chunks`. */
  static of(size: number, chunks: Iterable<PageChunk>): Pages {
    const pages = new Pages();
    const reserve = (first: number, count: number): void =>
      pages.blocks.add({ start: first * pageBytes, end: (first + count) * pageBytes });
    for (const chunk of chunks) {
      pages.#pages.adopt(chunk);
      if (chunk.size === pagesPerChunk) reserve(numberOfChunk(chunk) * pagesPerChunk, pagesPerChunk);
      else for (const index of chunk.keys()) reserve(index, 1);
    }
    pages.growTo(size);
    return pages;
  }

  get size(): number {
    return this.#size;
  }

  /** Without holes and reserved pages. */
  get storedBytes(): number {
    return this.#pages.size * pageBytes;
  }

  /** Returns the number of bytes read, which is smaller at the end. */
  readInto(target: Uint8Array, offset: number): number {
    const length = Math.max(0, Math.min(target.length, this.#size - offset));
    forEachPart(offset, length, (index, inPage, from, to) => {
      const page = this.#pages.get(index);
      if (page === undefined) target.fill(0, from, to);
      else target.set(page.subarray(inPage, inPage + to - from), from);
    });
    return length;
  }

  /** The page that contains this offset. Undefined if it was never written. */
  pageAt(offset: number): Uint8Array | undefined {
    return this.#pages.get(Math.floor(offset / pageBytes));
  }

  /** The pages that were written, each with its offset. All others hold zeros. */
  *stored({ start, end } = wholeFile): Generator<readonly [number, Uint8Array]> {
    for (const [index, page] of this.#pages.between(start / pageBytes, end / pageBytes))
      yield [index * pageBytes, page];
  }

  /** The same pages in ascending groups. A group never changes, and copies share it, so it can be the key of a cache. */
  chunks(): readonly PageChunk[] {
    return this.#pages.chunks();
  }

  /** The offsets at which the two do not share a page. Between copies, the cost follows the changes. */
  offsetsDifferingFrom(other: Pages): readonly number[] {
    return Array.from(this.#pages.differences(other.#pages), (index) => index * pageBytes);
  }

  /** Copies the bytes. Returns the pages that contain them, in order. */
  write(offset: number, bytes: Uint8Array): readonly Uint8Array[] {
    const written: Uint8Array[] = [];
    forEachPart(offset, bytes.length, (index, inPage, from, to) => {
      const page = this.#pages.get(index)?.slice() ?? new Uint8Array(pageBytes);
      page.set(bytes.subarray(from, to), inPage);
      written.push(page);
    });
    this.store(offset, offset + bytes.length, written);
    return written;
  }

  /** Stores the result of a `write` from `offset` to `end`. */
  store(offset: number, end: number, pages: readonly Uint8Array[]): void {
    const first = Math.floor(offset / pageBytes);
    const countBefore = this.#pages.size;
    for (const [position, page] of pages.entries()) this.#pages.set(first + position, page);
    if (this.#pages.size > countBefore)
      this.blocks.add({ start: first * pageBytes, end: (first + pages.length) * pageBytes });
    this.growTo(end);
  }

  /** A smaller size changes nothing. */
  growTo(size: number): void {
    this.#size = Math.max(this.#size, size);
  }

  change(change: LayoutChange): void {
    switch (change.type) {
      case "resize":
        this.#resize(change.size);
        break;
      case "grow":
        this.growTo(change.size);
        break;
      case "reserve":
        this.blocks.add(change);
        break;
      case "punch":
        this.blocks.remove(change);
        this.#take(change);
        break;
      case "shift": {
        const { from, to } = change;
        this.blocks.shift(change);
        for (const [start, page] of this.#take({ ...wholeFile, start: Math.min(from, to) })) {
          if (start >= from) this.#pages.set((start + to - from) / pageBytes, page);
        }
        this.#size += to - from;
        break;
      }
      default:
        unreachable(change);
    }
  }

  /** Removes the pages in that range, and returns them. */
  #take(range: Range): readonly (readonly [number, Uint8Array])[] {
    const taken = [...this.stored(range)];
    for (const [offset] of taken) this.#pages.delete(offset / pageBytes);
    return taken;
  }

  /** Unless the file grows, it also loses the blocks that were reserved after its end. */
  #resize(size: number): void {
    if (size <= this.#size) this.blocks.remove({ ...wholeFile, start: nextBorderOf(size) });
    if (size < this.#size) {
      for (const [index, page] of [...this.#pages.between(Math.floor(size / pageBytes), wholeFile.end)]) {
        if (index * pageBytes >= size) this.#pages.delete(index);
        else if ((index + 1) * pageBytes > size) this.#pages.set(index, page.slice().fill(0, size % pageBytes));
      }
    }
    this.#size = size;
  }
}

/** Splits a range at the borders of pages. `from` and `to` count from the start of the range. */
function forEachPart(
  offset: number,
  length: number,
  visit: (index: number, inPage: number, from: number, to: number) => void,
): void {
  for (let from = 0; from < length;) {
    const inPage = (offset + from) % pageBytes;
    const to = Math.min(length, from + pageBytes - inPage);
    visit(Math.floor((offset + from) / pageBytes), inPage, from, to);
    from = to;
  }
}
