/*
 * The mappings of the files of one disk. WebAssembly has none, so a mapping is a copy in the memory of its process.
 * Each write to the file is copied into it. Stores into it are found by comparison: before a call uses the file, and
 * when the mapping ends. They then are unsynced writes, which a kill keeps and a power loss may not.
 *
 * A sync compares only the used part of a mapping and a little more, because servers map hundreds of empty megabytes.
 * A store beyond that part is found later, and reaches the disk at once then. Linux may write a page back at any time,
 * so this can hide a loss, but never invents one.
 */
import type { FileHandle, FileNode } from "../../../scenarios/disk/file-tree.ts";
import { pageBytes } from "../../../scenarios/disk/pages.ts";
import type { Disk, MappedFiles } from "../../machine/disk.ts";
import { heapBytesMax, mappedBytesMax, mappingBytes } from "./instance.ts";
import type { Memory } from "./memory.ts";

export interface MappingRequest {
  readonly memory: Memory;
  readonly file: FileNode;
  /** Of the open file that was mapped. */
  readonly handle?: FileHandle | undefined;
  /** In the file. A multiple of the page size. */
  readonly offset: number;
  readonly length: number;
  /** "private": a copy that is independent of the file. */
  readonly kind: "readOnly" | "shared" | "private";
}

export interface Mapping extends MappingRequest {
  readonly at: number;
  /** Whole pages. Less than `length` if that is more than `mappingBytes`. */
  readonly sizeBytes: number;
}

interface Tracked extends Mapping {
  /** Beyond this, the host has neither written nor found anything. The operating system has not allocated that memory. */
  usedBytes: number;
  /** From here on, a store may be older than a sync that has not looked for it. */
  skippedFrom: number;
}

const lookAheadBytes = 256 << 10;
/** The page size that `syscall.Getpagesize` reports. */
const alignmentBytes = 65_536;
const zeros = new Uint8Array(pageBytes);
const roundUp = (count: number, unit: number): number => Math.ceil(count / unit) * unit;

/** The mappings that WebAssembly processes have of the files of this disk. */
export function mappingsOf(disk: Disk): Mappings {
  const mappings = disk.mappings instanceof Mappings ? disk.mappings : new Mappings(disk);
  disk.mappings = mappings;
  return mappings;
}

class Mappings implements MappedFiles {
  readonly #disk: Disk;
  #all: readonly Tracked[] = [];

  constructor(disk: Disk) {
    this.#disk = disk;
  }

  /** The mapping that contains this address. */
  find(memory: Memory, at: number): Mapping | undefined {
    return this.#all.find((each) => each.memory === memory && at >= each.at && at < each.at + each.sizeBytes);
  }

  /** Whether stores would have to reach another process. Without a call, the host cannot see them. */
  joinsProcesses({ memory, file, kind }: MappingRequest): boolean {
    const others = kind === "private" ? [] : this.#of(file).filter((other) => other.memory !== memory);
    return others.some((other) => kind === "shared" || other.kind === "shared");
  }

  /** Returns undefined if the memory has no room, or if the file has data in the part that would be cut off. */
  add(request: MappingRequest, preferredAt = heapBytesMax): Mapping | undefined {
    const { memory, file, offset, length } = request;
    const sizeBytes = Math.min(roundUp(length, pageBytes), mappingBytes);
    this.beforeUse(file, offset, offset + length);
    const pages = [...file.content.storedPages()].filter(([start]) => start >= offset && start < offset + length);
    const at = this.#freePlace(memory, sizeBytes, preferredAt);
    if (at === undefined || pages.some(([start]) => start >= offset + sizeBytes)) return undefined;
    const mapping = { ...request, at, sizeBytes, usedBytes: 0, skippedFrom: sizeBytes };
    this.#all = [...this.#all, mapping];
    for (const [start, page] of pages) copyInto(mapping, start, page);
    return mapping;
  }

  /** Leaves zeros. */
  remove(memory: Memory, at: number): void {
    const mapping = this.#all.find((each) => each.memory === memory && each.at === at);
    if (mapping === undefined) return;
    if (mapping.kind === "shared") this.#collect(mapping, 0, mapping.sizeBytes);
    this.#all = this.#all.filter((each) => each !== mapping);
    clear(mapping, 0);
    if (mapping.kind !== "readOnly") clearStrayStores(mapping);
  }

  removeAll(memory: Memory): void {
    for (const { at } of this.#all.filter((each) => each.memory === memory)) this.remove(memory, at);
  }

  /** Whether each mapping of the file could show data up to this offset, if it was meant to. */
  fits(file: FileNode, end: number): boolean {
    return this.#of(file).every(({ offset, length, sizeBytes }) => length <= sizeBytes || end <= offset + sizeBytes);
  }

  beforeUse(file: FileNode, start: number, end: number): void {
    for (const mapping of this.#of(file)) {
      if (mapping.kind === "shared") this.#collect(mapping, start - mapping.offset, end - mapping.offset);
    }
  }

  beforeSync(file: FileNode): void {
    for (const mapping of this.#of(file).filter(({ kind }) => kind === "shared")) {
      let checked = 0;
      while (checked < mapping.usedBytes + lookAheadBytes) {
        const end = roundUp(mapping.usedBytes, pageBytes) + lookAheadBytes;
        this.#collect(mapping, checked, end);
        checked = end;
      }
      mapping.skippedFrom = checked;
    }
  }

  afterWrite(file: FileNode, offset: number, bytes: Uint8Array): void {
    for (const mapping of this.#of(file)) copyInto(mapping, offset, bytes);
  }

  afterResize(file: FileNode): void {
    for (const mapping of this.#of(file)) clear(mapping, Math.max(0, file.content.size - mapping.offset));
  }

  /** Those that follow the file. */
  #of(file: FileNode): readonly Tracked[] {
    return this.#all.filter((mapping) => mapping.file === file && mapping.kind !== "private");
  }

  #freePlace(memory: Memory, sizeBytes: number, preferredAt: number): number | undefined {
    const taken = this.#all.filter((each) => each.memory === memory);
    const ends = taken.map((each) => roundUp(each.at + each.sizeBytes, alignmentBytes)).sort((a, b) => a - b);
    return [preferredAt, heapBytesMax, ...ends].find(
      (at) =>
        at + sizeBytes <= heapBytesMax + mappedBytesMax &&
        taken.every((each) => each.at >= at + sizeBytes || each.at + each.sizeBytes <= at),
    );
  }

  /** Writes the pages that differ to the file. `from` and `to` count from the start of the mapping. */
  #collect(mapping: Tracked, from: number, to: number): void {
    const { memory, file, offset, at } = mapping;
    const limit = Math.min(mapping.sizeBytes, file.content.size - offset);
    for (let start = Math.max(0, from - (from % pageBytes)); start < Math.min(to, limit); start += pageBytes) {
      const length = Math.min(pageBytes, limit - start);
      const known = file.content.pageAt(offset + start) ?? zeros;
      if (memory.all.compare(known, 0, length, at + start, at + start + length) === 0) continue;
      const bytes = memory.bytes(at + start, length);
      this.#disk.store(file, offset + start, bytes);
      this.afterWrite(file, offset + start, bytes);
      if (start >= mapping.skippedFrom) file.content.writeBack(offset + start);
    }
  }
}

/** Copies the part of these bytes of the file that the mapping shows. */
function copyInto(mapping: Tracked, offset: number, bytes: Uint8Array): void {
  const start = offset - mapping.offset;
  const [from, to] = [Math.max(0, start), Math.min(mapping.sizeBytes, start + bytes.length)];
  if (from >= to) return;
  mapping.memory.all.set(bytes.subarray(from - start, to - start), mapping.at + from);
  mapping.usedBytes = Math.max(mapping.usedBytes, to);
}

function clear({ memory, at, usedBytes }: Tracked, from: number): void {
  if (from < usedBytes) memory.bytes(at, usedBytes).fill(0, from);
}

/** Clears the stores that belong to no file. It only reads the other pages, so that they stay unallocated. */
function clearStrayStores({ memory, at, sizeBytes, kind, file, offset }: Tracked): void {
  const collectedBytes = kind === "shared" ? Math.max(0, file.content.size - offset) : 0;
  for (let start = at + collectedBytes - (collectedBytes % pageBytes); start < at + sizeBytes; start += pageBytes) {
    const end = start + pageBytes;
    if (memory.all.compare(zeros, 0, pageBytes, start, end) !== 0) memory.all.fill(0, start, end);
  }
}
