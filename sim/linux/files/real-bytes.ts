/*
 * Reads a file of this computer for one open file of a guest.
 */

import { closeSync, openSync, readSync } from "node:fs";
import type { LowerBytes } from "../../../scenarios/disk/lower-node.ts";

interface RealFile {
  readonly realPath: string;
  readonly sizeBytes: number;
}

const headBytes = 1_024;
/** The first bytes of each file that has been read. Each start of a program reads those of all its libraries. */
const heads = new WeakMap<RealFile, Buffer>();

/** The constructor throws if the file cannot be opened. */
export class RealBytes implements LowerBytes {
  readonly realPath: string;
  readonly #file: RealFile;
  /** Undefined while the head has served all reads. */
  #descriptor: number | undefined;

  constructor(file: RealFile) {
    this.#file = file;
    this.realPath = file.realPath;
    if (!heads.has(file) && file.sizeBytes > 0) this.#descriptor = openSync(file.realPath, "r");
  }

  readAt(offset: number, length: number): Uint8Array {
    if (offset + length > headBytes) return this.#read(offset, length);
    const head = heads.get(this.#file) ?? this.#read(0, headBytes);
    heads.set(this.#file, head);
    return head.subarray(offset, offset + length);
  }

  close(): void {
    if (this.#descriptor !== undefined) closeSync(this.#descriptor);
    this.#descriptor = undefined;
  }

  #read(offset: number, length: number): Buffer {
    const bytes = Buffer.allocUnsafe(Math.max(0, Math.min(length, this.#file.sizeBytes - offset)));
    if (bytes.length === 0) return bytes;
    this.#descriptor ??= openSync(this.realPath, "r");
    return bytes.subarray(0, readSync(this.#descriptor, bytes, 0, bytes.length, offset));
  }
}
