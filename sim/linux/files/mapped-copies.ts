/*
 * Lets guests map the files of a simulated disk. Each mapped file gets a real copy in memory, which all its mappings
 * share. Each write to the file is copied into it. Stores into it are found by comparison: before a call uses the file,
 * and when the processes end. They then are unsynced writes, which a kill keeps and a power loss may not.
 */

import { ftruncateSync, readSync, writeSync } from "node:fs";
import { type Range, wholeFile } from "../../../scenarios/disk/extents.ts";
import type { FileNode } from "../../../scenarios/disk/file-tree.ts";
import type { Disk, MappedFiles } from "../../machine/disk.ts";
import { pageBytes, roundUp } from "../bytes.ts";
import { callNumber } from "../ptrace/call-numbers.ts";
import { type MemoryFile, must, supervisor } from "../ptrace/supervisor.ts";
import type { MappedSource } from "./entry.ts";
import { StoredPages } from "./stored-pages.ts";

interface Copy extends MemoryFile {
  takesStores: boolean;
  /** Undefined: any page may have taken a store. */
  readonly pages: StoredPages | undefined;
}

/** SEEK_DATA and SEEK_HOLE of lseek(2). */
export const [seekData, seekHole] = [3, 4];
const punchHole = 3;
const zeros = Buffer.alloc(pageBytes);
const window = Buffer.alloc(64 * pageBytes);

/** Follows the disk from its creation until `close`. */
export class MappedCopies implements MappedFiles {
  readonly #disk: Disk;
  readonly #isInMemory: boolean;
  readonly #copies = new Map<FileNode, Copy>();

  constructor(disk: Disk, { isInMemory }: { readonly isInMemory: boolean }) {
    this.#isInMemory = isInMemory;
    this.#disk = disk;
    disk.mappings = this;
  }

  /** Returns what a real mapping of the file's copy needs. */
  sourceOf(file: FileNode, takesStores: boolean): Omit<MappedSource, "identity"> {
    const copy = this.#copies.get(file) ?? this.#add(file);
    copy.takesStores ||= takesStores;
    return { path: copy.path, pages: takesStores ? copy.pages : undefined };
  }

  has(file: FileNode): boolean {
    return this.#copies.has(file);
  }

  beforeUse(file: FileNode, start: number, end: number): void {
    const copy = this.#copies.get(file);
    if (copy?.takesStores !== true) return;
    const seek = (from: number, whence: number): number =>
      supervisor().call(callNumber("lseek"), copy.descriptor, from, whence);
    const limit = Math.min(roundUp(end), file.content.size);
    const first = start - (start % pageBytes);
    for (const at of copy.pages?.within({ start: first, end: limit }) ?? []) {
      const pageEnd = Math.min(limit, at + pageBytes);
      this.#collect(file, copy, at, pageEnd);
      // A store of zeros changes no byte, but it takes a block.
      if (copy.pages?.isHole(at)) this.#disk.store(file, at, zeros.subarray(0, pageEnd - at));
    }
    if (copy.pages?.isComplete) return;
    // Servers map hundreds of empty megabytes. The kernel knows which pages were ever touched.
    for (let at = seek(first, seekData); at >= 0 && at < limit; at = seek(at, seekData)) {
      const dataEnd = Math.min(limit, seek(at, seekHole));
      for (; at < dataEnd; at += Math.min(window.length, dataEnd - at)) this.#collect(file, copy, at, dataEnd);
    }
  }

  beforeSync(file: FileNode): void {
    this.beforeUse(file, 0, file.content.size);
    this.#copies.get(file)?.pages?.noteCollected();
  }

  /** Turns all stores so far into unsynced writes. */
  collectAll(): void {
    for (const file of this.#copies.keys()) if (file.links > 0) this.beforeSync(file);
  }

  afterWrite(file: FileNode, offset: number, bytes: Uint8Array): void {
    const copy = this.#copies.get(file);
    if (copy !== undefined) writeSync(copy.descriptor, bytes, 0, bytes.length, offset);
  }

  afterResize(file: FileNode): void {
    const copy = this.#copies.get(file);
    if (copy !== undefined) ftruncateSync(copy.descriptor, file.content.size);
    copy?.pages?.forget({ ...wholeFile, start: roundUp(file.content.size) });
  }

  afterPunch(file: FileNode, { start, end }: Range): void {
    const [copy, { content }] = [this.#copies.get(file), file];
    const length = Math.min(end, roundUp(content.size)) - start;
    if (copy === undefined || length <= 0) return;
    copy.pages?.forget({ start, end });
    must(supervisor().call(callNumber("fallocate"), copy.descriptor, punchHole, start, length), "fallocate");
    for (const [offset, page] of content.storedPages()) {
      if (offset >= start && offset < end) this.afterWrite(file, offset, page.subarray(0, content.size - offset));
    }
  }

  /** No call can read the file again. Linux keeps the copy's memory until its last mapping ends. */
  afterLastUse(file: FileNode): void {
    const copy = this.#copies.get(file);
    if (copy === undefined) return;
    this.#remove(file, copy);
    const { tree } = this.#disk;
    tree.discard(file);
    // The tree waits for a sync of the removal, which no guest makes for a file in memory.
    if (this.#isInMemory) tree.beginSync(tree.root)();
  }

  /** Call it when no process is left. @param isInUse another machine may still map the file, so no power loss may change it */
  close(isInUse?: (file: FileNode) => boolean): void {
    for (const [file, copy] of this.#copies) {
      if (file.links > 0) this.beforeSync(file);
      if (isInUse?.(file)) this.#disk.tree.beginSync(file)();
      else this.#remove(file, copy);
    }
  }

  #remove(file: FileNode, { descriptor, pages }: Copy): void {
    pages?.release();
    this.#copies.delete(file);
    // Node warns if a worker closes a descriptor that Node has not opened.
    supervisor().call(callNumber("close"), descriptor);
  }

  #add(file: FileNode): Copy {
    // A file in memory without a name, such as the heap of a runtime, is hardly ever compared.
    const isTrapped = !this.#isInMemory || file.links > 0;
    const pages = isTrapped ? new StoredPages(this.#disk, file) : undefined;
    const copy = { ...supervisor().memoryFile(), takesStores: false, pages };
    this.#copies.set(file, copy);
    for (const [offset, page] of file.content.storedPages()) this.afterWrite(file, offset, page);
    this.afterResize(file);
    return copy;
  }

  /** Stores the pages that differ, in one window from this offset on. */
  #collect(file: FileNode, copy: Copy, offset: number, end: number): void {
    const count = readSync(copy.descriptor, window, 0, Math.min(window.length, end - offset), offset);
    for (let at = 0; at < count; at += pageBytes) {
      const page = window.subarray(at, Math.min(count, at + pageBytes));
      const known = file.content.pageAt(offset + at) ?? zeros;
      if (page.compare(known, 0, page.length) !== 0) this.#disk.store(file, offset + at, page);
    }
  }
}
