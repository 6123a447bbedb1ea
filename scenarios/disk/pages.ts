/*
 * A sparse sequence of bytes. A page never changes once it is stored, so copies share their pages. Pages that were
 * never written take no memory: a preallocated log of 64 MB costs nothing.
 */

/** The unit in which Linux caches a file and writes it back. */
export const pageBytes = 4096;

export class Pages {
  /** By their position in the file. The bytes after `size` are zeros. */
  readonly #pages: Map<number, Uint8Array>;
  #size: number;

  constructor(original?: Pages) {
    this.#pages = new Map(original === undefined ? [] : original.#pages);
    this.#size = original?.size ?? 0;
  }

  get size(): number {
    return this.#size;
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
  *stored(): Generator<readonly [number, Uint8Array]> {
    for (const [index, page] of this.#pages) yield [index * pageBytes, page];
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
    for (const [position, page] of pages.entries()) this.#pages.set(first + position, page);
    this.#size = Math.max(this.#size, end);
  }

  resize(size: number): void {
    if (size < this.#size) {
      for (const [index, page] of this.#pages) {
        if (index * pageBytes >= size) this.#pages.delete(index);
        else if ((index + 1) * pageBytes > size) this.#pages.set(index, page.slice().fill(0, size % pageBytes));
      }
    }
    this.#size = size;
  }
}

/** Splits a range at the borders of pages. `from` and `to` count from the start of the range. */
export function forEachPart(
  offset: number,
  length: number,
  visit: (index: number, inPage: number, from: number, to: number) => void,
): void {
  for (let from = 0; from < length; ) {
    const inPage = (offset + from) % pageBytes;
    const to = Math.min(length, from + pageBytes - inPage);
    visit(Math.floor((offset + from) / pageBytes), inPage, from, to);
    from = to;
  }
}
