/*
 * The bytes of one file in memory, and how to undo each change that no sync has covered yet. Pages that were never
 * written take no memory, so a preallocated log of 64 MB costs nothing.
 */
import type { Random } from "../../../../core/index.ts";

const pageBytes = 64 * 1024;
/** A disk writes a sector completely or not at all. */
const sectorBytes = 512;

/** What a change replaced. */
type Change = { readonly number: number; readonly oldSize: number } & (
  | { readonly type: "write"; readonly offset: number; readonly old: Buffer }
  | { readonly type: "resize"; readonly oldPages: ReadonlyMap<number, Buffer> }
);

export class FileContent {
  readonly #pages = new Map<number, Buffer>();
  #size = 0;
  /** Oldest first. */
  #unsynced: Change[] = [];
  #changes = 0;

  get size(): number {
    return this.#size;
  }

  /** Returns fewer bytes at the end of the file. */
  read(offset: number, length: number): Buffer {
    return this.#get(offset, Math.max(0, Math.min(length, this.#size - offset)));
  }

  write(offset: number, bytes: Buffer): void {
    const old = this.#get(offset, bytes.length);
    this.#unsynced.push({ type: "write", number: ++this.#changes, oldSize: this.#size, offset, old });
    this.#put(offset, bytes);
    this.#size = Math.max(this.#size, offset + bytes.length);
  }

  resize(size: number): void {
    const oldSize = this.#size;
    this.#unsynced.push({ type: "resize", number: ++this.#changes, oldSize, oldPages: this.#cut(size) });
  }

  /** Returns the function that ends the sync. It covers only the changes before its beginning. */
  beginSync(): () => void {
    const covered = this.#changes;
    return () => {
      this.#unsynced = this.#unsynced.filter(({ number }) => number > covered);
    };
  }

  /**
   * Undoes the unsynced changes: all of them, or those after a random point, which may lie inside a write.
   *
   * @returns the number of written bytes that are lost
   */
  losePower(random: Pick<Random, "below">, { losesAll }: { readonly losesAll: boolean }): number {
    const lost = this.#unsynced.slice(losesAll ? 0 : random.below(this.#unsynced.length + 1));
    this.#unsynced = [];
    let lostBytes = 0;
    for (const change of lost.toReversed()) {
      if (change.type === "resize") {
        this.#cut(change.oldSize);
        for (const [index, page] of change.oldPages) this.#pages.set(index, page);
        continue;
      }
      const { offset, old, oldSize } = change;
      const tear = offset + (losesAll || change !== lost[0] ? 0 : random.below(old.length));
      const keptBytes = Math.max(0, tear - (tear % sectorBytes) - offset);
      this.#put(offset + keptBytes, old.subarray(keptBytes));
      this.#cut(keptBytes === 0 ? oldSize : Math.max(oldSize, offset + keptBytes));
      lostBytes += old.length - keptBytes;
    }
    return lostBytes;
  }

  #get(offset: number, length: number): Buffer {
    const bytes = Buffer.allocUnsafe(length).fill(0);
    for (const { index, inPage, from, to } of partsOf(offset, length)) {
      this.#pages.get(index)?.copy(bytes, from, inPage, inPage + to - from);
    }
    return bytes;
  }

  #put(offset: number, bytes: Buffer): void {
    for (const { index, inPage, from, to } of partsOf(offset, bytes.length)) {
      const page = this.#pages.get(index) ?? Buffer.alloc(pageBytes);
      this.#pages.set(index, page);
      bytes.copy(page, inPage, from, to);
    }
  }

  /** Sets the size. Returns the pages that lost bytes, as they were before. */
  #cut(size: number): ReadonlyMap<number, Buffer> {
    const isShorter = size < this.#size;
    const oldPages = new Map(isShorter ? [...this.#pages].filter(([index]) => (index + 1) * pageBytes > size) : []);
    for (const [index, page] of oldPages) {
      if (index * pageBytes >= size) this.#pages.delete(index);
      else this.#pages.set(index, Buffer.from(page).fill(0, size % pageBytes));
    }
    this.#size = size;
    return oldPages;
  }
}

/** Splits a range of the file at the borders of pages. `from` and `to` count from the start of the range. */
function* partsOf(offset: number, length: number) {
  for (let from = 0; from < length; ) {
    const inPage = (offset + from) % pageBytes;
    const to = Math.min(length, from + pageBytes - inPage);
    yield { index: Math.floor((offset + from) / pageBytes), inPage, from, to };
    from = to;
  }
}
