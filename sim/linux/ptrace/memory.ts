/*
 * Two ways to the memory of a real process, with the same results. Docker before 23 refuses the calls of the faster one.
 */
import { readFileSync } from "node:fs";
import { cText } from "../bytes.ts";
import { callNumber, workingDirectory } from "./call-numbers.ts";
import { E } from "./errors.ts";
import { must, supervisor } from "./supervisor.ts";

/** The memory of one real process. */
export interface Memory {
  /**
   * Copies from or to the supervisor's memory at `ownAt`, up to the first byte that the process itself may not use so.
   * Returns the number of bytes, or a negative error number.
   */
  move(direction: Direction, ownAt: number, at: number, length: number): number;
  close(): void;
}

/** As the supervisor sees it. */
export type Direction = "read" | "write";

const directCalls = { read: callNumber("process_vm_readv"), write: callNumber("process_vm_writev") };
const fileCalls = { read: callNumber("pread64"), write: callNumber("pwrite64") };
const readWriteAndCloseOnExec = 0o2000002;

let mappingChanges = 0;

/** Call it when a guest may have changed a mapping. It concerns all processes, because some share their memory. */
export function forgetMappings(): void {
  mappingChanges += 1;
}

/** Whether this system allows process_vm_readv(2) and process_vm_writev(2). Without vectors, they do nothing. */
export const hasDirectMemory = (): boolean => Object.values(directCalls).every((call) => supervisor().call(call) === 0);

/** Uses process_vm_readv(2) and process_vm_writev(2). */
export class DirectMemory implements Memory {
  readonly #realId: number;

  constructor(realId: number) {
    this.#realId = realId;
  }

  move(direction: Direction, ownAt: number, at: number, length: number): number {
    const vectors = supervisor().scratch;
    // Two of `struct iovec`. The methods of a buffer would check each value.
    const { words } = vectors;
    words[0] = ownAt;
    words[1] = ownAt / 2 ** 32;
    words[2] = length;
    words[3] = 0;
    words[4] = at;
    words[5] = Math.floor(at / 2 ** 32);
    words[6] = length;
    words[7] = 0;
    return supervisor().call(directCalls[direction], this.#realId, vectors.at, 1, vectors.at + 16, 1);
  }

  close(): void {
    // It holds nothing.
  }
}

/** Uses /proc/PID/mem. That file ignores the rights of a page, but a guest that passes a guard page must get EFAULT. */
export class ProcMemory implements Memory {
  readonly #realId: number;
  #descriptor: number | undefined;
  #mappings: readonly ({ readonly at: number; readonly end: number } & Record<Direction, boolean>)[] = [];
  #seenChanges = -1;

  constructor(realId: number) {
    this.#realId = realId;
  }

  move(direction: Direction, ownAt: number, at: number, length: number): number {
    if (this.#seenChanges !== mappingChanges) this.#readMappings();
    let end = at;
    for (const mapping of this.#mappings)
      if (mapping.at <= end && end < mapping.end && mapping[direction]) end = mapping.end;
    if (end === at) return E.FAULT;
    this.#descriptor ??= this.#open();
    const moved = supervisor().call(fileCalls[direction], this.#descriptor, ownAt, Math.min(length, end - at), at);
    return moved === E.IO ? E.FAULT : moved;
  }

  close(): void {
    if (this.#descriptor !== undefined) supervisor().call(callNumber("close"), this.#descriptor);
    this.#descriptor = undefined;
  }

  #open(): number {
    const [{ scratch }, path] = [supervisor(), `/proc/${this.#realId}/mem`];
    scratch.bytes.set(cText(path));
    return must(
      supervisor().call(callNumber("openat"), workingDirectory, scratch.at, readWriteAndCloseOnExec),
      `opening ${path}`,
    );
  }

  #readMappings(): void {
    const lines = readFileSync(`/proc/${this.#realId}/maps`, "latin1").matchAll(/^(\w+)-(\w+) (.)(.)/gm);
    this.#mappings = Array.from(lines, ([, at, end, read, write]) => ({
      at: Number(`0x${at}`),
      end: Number(`0x${end}`),
      read: read === "r",
      write: write === "w",
    }));
    this.#seenChanges = mappingChanges;
  }
}
