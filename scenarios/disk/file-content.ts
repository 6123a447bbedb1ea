/*
 * The bytes of one file, as the page cache shows them. Each change also begins its way to the disk.
 */

import { type Extents, type Range, wholeFile } from "./extents.ts";
import { emptyPage, type LayoutChange, Pages, pageBytes, pageStartOf, pagesAround, pagesWithin } from "./pages.ts";
import type { EndSync, Journal, PageWriteBack } from "./write-back.ts";

/** It knows nothing of free space: `FileTree` checks and counts that. */
export class FileContent {
  /** The smallest size to which it was truncated since `restore`. No later byte stems from the restored pages. */
  truncatedTo = Infinity;
  #cached = new Pages();
  readonly #writeBack: PageWriteBack;

  constructor(writeBack: PageWriteBack) {
    this.#writeBack = writeBack;
  }

  /** Also copies what is on its way to the disk. @param journal that of the copy's tree */
  copy(journal: Journal): FileContent {
    const copy = new FileContent(this.#writeBack.copy(journal));
    copy.#cached = new Pages(this.#cached);
    return copy;
  }

  /** What the disk holds, and what is on its way. */
  get pending(): Readonly<Pick<PageWriteBack, "durable" | "unsynced" | "dropped" | "isClean">> {
    return this.#writeBack;
  }

  /** What the cache shows now. It copies no bytes. */
  snapshot(): Pages {
    return new Pages(this.#cached);
  }

  /** Both the cache and the disk get these pages. It copies no bytes. */
  restore(pages: Pages): void {
    this.#writeBack.restore(pages);
    this.truncatedTo = Infinity;
    this.#cached = new Pages(pages);
  }

  /** See `PageWriteBack.allocateBlocks`. */
  allocateBlocks(): void {
    this.#writeBack.allocateBlocks(this.#cached);
  }

  get size(): number {
    return this.#cached.size;
  }

  /** The pages that were written or reserved. Some may lie after the end of the file. */
  get blocks(): Pick<Extents, "sizeBytes" | "gapsIn"> {
    return this.#cached.blocks;
  }

  /** The size of the pages that were written. */
  get storedBytes(): number {
    return this.#cached.storedBytes;
  }

  /** The number of syncs that have failed and dropped pages. */
  get failures(): number {
    return this.#writeBack.failures;
  }

  /** Returns the number of bytes read, which is smaller at the end of the file. */
  readInto(target: Uint8Array, offset: number): number {
    return this.#cached.readInto(target, offset);
  }

  /** Reads as with O_DIRECT, which does not see the pages that a failed sync has left in the cache. */
  readDirectlyInto(target: Uint8Array, offset: number): number {
    const count = this.readInto(target, offset);
    for (const start of this.#writeBack.droppedIn(pagesAround({ start: offset, end: offset + count }))) {
      const from = Math.max(start, offset);
      const part = target.subarray(from - offset, Math.min(count, start + pageBytes - offset));
      this.#writeBack.durable.readInto(part.fill(0), from);
    }
    return count;
  }

  /** Returns fewer bytes at the end of the file. */
  read(offset: number, length: number): Uint8Array {
    const bytes = new Uint8Array(Math.max(0, Math.min(length, this.size - offset)));
    this.readInto(bytes, offset);
    return bytes;
  }

  /** The pages that were written, each with its offset. All others hold zeros. */
  storedPages(): Iterable<readonly [number, Uint8Array]> {
    return this.#cached.stored();
  }

  /** The page that contains this offset. Undefined if it was never written. */
  pageAt(offset: number): Uint8Array | undefined {
    return this.#cached.pageAt(offset);
  }

  /** Whether all pages of that range were written before. */
  isStored(offset: number, length: number): boolean {
    for (let at = pageStartOf(offset); at < offset + length; at += pageBytes) {
      if (this.pageAt(at) === undefined) return false;
    }
    return true;
  }

  /** As SEEK_DATA or SEEK_HOLE of lseek(2). Reserved pages count as holes. Undefined stands for ENXIO. */
  seek(what: "data" | "hole", offset: number): number | undefined {
    if (offset < 0 || offset >= this.size) return undefined;
    let at = offset;
    if (what === "hole") {
      while (this.pageAt(at) !== undefined) at = pageStartOf(at) + pageBytes;
      return Math.min(at, this.size);
    }
    if (this.pageAt(offset) !== undefined) return offset;
    at = this.size;
    for (const [start] of this.storedPages()) if (start > offset) at = Math.min(at, start);
    return at < this.size ? at : undefined;
  }

  /** The page that begins at this offset reaches the disk now, before older changes. */
  writeBack(offset: number): void {
    this.#writeBack.storePage(offset);
  }

  /** The clean pages within that range leave the cache. Those of a failed sync then show their older bytes. */
  evict(range: Range): void {
    for (const start of this.#writeBack.droppedIn(pagesWithin(range))) {
      const older = this.#writeBack.durable.pageAt(start) ?? emptyPage;
      if (this.pageAt(start) !== undefined) this.#cached.store(start, start, [older]);
    }
  }

  /** Copies the bytes. */
  write(offset: number, bytes: Uint8Array): void {
    if (bytes.length === 0) return;
    const isAppend = offset + bytes.length > this.size;
    const pages = this.#cached.write(offset, bytes);
    this.#writeBack.add({ type: "write", offset, end: offset + bytes.length, pages, isAppend }, this.#cached);
  }

  resize(size: number): void {
    this.truncatedTo = Math.min(this.truncatedTo, size);
    this.changeLayout({ type: "resize", size });
  }

  /** Frees the pages within that range, and writes zeros to its parts of other pages. The size stays. */
  punch(range: Range): void {
    const whole = pagesWithin(range);
    const clear = (start: number, end: number): void => {
      const length = Math.min(end, this.size) - start;
      if (length > 0 && this.pageAt(start) !== undefined) this.write(start, emptyPage.subarray(0, length));
    };
    clear(range.start, Math.min(whole.start, range.end));
    clear(Math.max(whole.start, whole.end), range.end);
    if (whole.start < whole.end) this.changeLayout({ type: "punch", ...whole });
  }

  changeLayout(change: LayoutChange): void {
    if (change.type === "shift") {
      this.beginSync()();
      this.evict(wholeFile);
    }
    this.#cached.change(change);
    this.#writeBack.add(change, this.#cached);
  }

  /**
   * Returns the function that ends the sync. It covers only the changes before its beginning.
   *
   * @param range writes to pages outside it stay unsynced. Absent: the whole file
   */
  beginSync(range?: Range): EndSync {
    return this.#writeBack.beginSync(range && pagesAround(range));
  }
}
