/*
 * Read-only shared mappings of files. WebAssembly has none, so each write to a file is copied into its mappings.
 */
import type { FileNode } from "../../../scenarios/disk/file-tree.ts";
import { heapBytesMax, mappingBytes, mappingsMax } from "./instance.ts";
import type { Memory } from "./memory.ts";

interface Mapping {
  readonly file: FileNode;
  readonly at: number;
  /** Beyond this, the memory was never written, and the operating system has not allocated it. */
  usedBytes: number;
}

export class Mappings {
  readonly #memory: Memory;
  #all: Mapping[] = [];

  constructor(memory: Memory) {
    this.#memory = memory;
  }

  /** Returns the address, or undefined if the file is too large or too many are mapped. */
  add(file: FileNode): number | undefined {
    const places = Array.from({ length: mappingsMax }, (_, slot) => heapBytesMax + slot * mappingBytes);
    const at = places.find((place) => this.#all.every((mapping) => mapping.at !== place));
    if (at === undefined || file.content.size > mappingBytes) return undefined;
    const mapping = { file, at, usedBytes: 0 };
    this.#all.push(mapping);
    for (const [offset, page] of file.content.storedPages()) this.#copy(mapping, offset, page);
    return at;
  }

  /** Leaves zeros. */
  remove(at: number): void {
    for (const mapping of this.#all) if (mapping.at === at) this.#clear(mapping, 0);
    this.#all = this.#all.filter((mapping) => mapping.at !== at);
  }

  removeAll(): void {
    for (const { at } of this.#all) this.remove(at);
  }

  /** Whether the file may have this size. */
  fits(file: FileNode, sizeBytes: number): boolean {
    return sizeBytes <= mappingBytes || this.#all.every((mapping) => mapping.file !== file);
  }

  noteWrite(file: FileNode, offset: number, bytes: Uint8Array): void {
    for (const mapping of this.#all) if (mapping.file === file) this.#copy(mapping, offset, bytes);
  }

  noteResize(file: FileNode): void {
    for (const mapping of this.#all) if (mapping.file === file) this.#clear(mapping, file.content.size);
  }

  #copy(mapping: Mapping, offset: number, bytes: Uint8Array): void {
    this.#memory.all.set(bytes, mapping.at + offset);
    mapping.usedBytes = Math.max(mapping.usedBytes, offset + bytes.length);
  }

  #clear({ at, usedBytes }: Mapping, from: number): void {
    if (from < usedBytes) this.#memory.bytes(at, usedBytes).fill(0, from);
  }
}
