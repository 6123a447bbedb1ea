/*
 * Knows which pages of a mapped file may have taken a store, so that only those are compared. A process must ask here
 * before it makes a page writable. As on Linux, a hole gets its block at that moment.
 */

import type { Range } from "../../../scenarios/disk/extents.ts";
import type { FileNode } from "../../../scenarios/disk/file-tree.ts";
import type { Disk } from "../../machine/disk.ts";
import { pageBytes } from "../bytes.ts";

/** Comparing so many pages again is cheaper than trapping their next stores. */
const keptPagesMax = 16;
/** Each run of writable pages costs two real mappings, of which Linux allows a process about 65,000. */
const runsMax = 8_192;

/** One for each mapped file. */
export class StoredPages {
  /** When it grows, each process must protect the file's pages again before it runs. */
  epoch = 0;
  readonly #disk: Disk;
  readonly #file: FileNode;
  readonly #offsets = new Set<number>();
  #runs = 0;
  #isReleased = false;

  constructor(disk: Disk, file: FileNode) {
    this.#disk = disk;
    this.#file = file;
  }

  /** False: processes may make all pages writable, so all must be compared. */
  get isComplete(): boolean {
    return !this.#isReleased && this.#runs <= runsMax;
  }

  /** Returns false if a store into the page at this offset gets SIGBUS. */
  admit(offset: number): boolean {
    const [offsets, { tree }] = [this.#offsets, this.#disk];
    if (!this.isComplete || offsets.has(offset)) return true;
    if (offset >= this.#file.content.size) return false;
    const block = { type: "reserve", start: offset, end: offset + pageBytes, keepsSize: true } as const;
    if (Number.isFinite(tree.freeBytes) && this.isHole(offset) && tree.allocate(this.#file, block) !== undefined) {
      this.#disk.noteShortWrite();
      return false;
    }
    this.#runs += 1 - Number(offsets.has(offset - pageBytes)) - Number(offsets.has(offset + pageBytes));
    offsets.add(offset);
    return true;
  }

  isHole(offset: number): boolean {
    return this.#file.content.blocks.gapsIn({ start: offset, end: offset + pageBytes }).length > 0;
  }

  /** The offsets of the admitted pages, in ascending order. The range begins with a page. */
  within({ start, end }: Range): number[] {
    const count = Math.ceil((end - start) / pageBytes);
    if (count < this.#offsets.size)
      return Array.from({ length: count }, (_, page) => start + page * pageBytes).filter((it) => this.#offsets.has(it));
    return [...this.#offsets].filter((it) => it >= start && it < end).sort((a, b) => a - b);
  }

  /** Call it when the disk has all stores so far. */
  noteCollected(): void {
    if (this.#offsets.size <= keptPagesMax) return;
    this.#offsets.clear();
    this.#runs = 0;
    this.epoch += 1;
  }

  /** These pages have lost their blocks, so the next store must ask again. */
  forget(range: Range): void {
    for (const offset of this.isComplete ? this.within(range) : []) {
      this.#offsets.delete(offset);
      this.epoch += 1;
    }
  }

  /** The disk no longer has the file. */
  release(): void {
    this.#isReleased = true;
  }
}
