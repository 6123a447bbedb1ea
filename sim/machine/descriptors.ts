/*
 * The open files and sockets of one process.
 */

import type { FileHandle, TreeNode } from "../../scenarios/disk/file-tree.ts";
import { CallMarks } from "./call-marks.ts";
import type { Channel, Listener } from "./net/socket.ts";

export interface OpenFile {
  readonly type: "file";
  readonly node: TreeNode;
  /** Only a regular file has one. */
  readonly handle?: FileHandle | undefined;
  readonly isReadable?: boolean;
  readonly isWritable?: boolean;
  readonly isAppending: boolean;
  /** O_SYNC or O_DSYNC: a write returns when it is durable. */
  readonly isSynchronous?: boolean;
  position: number;
  /** The entries of a directory at the beginning of a listing. */
  listing?: readonly (readonly [string, TreeNode])[];
  /** Also runs when the process ends. */
  readonly onClose?: () => void;
}

export const sizeOf = (node: TreeNode): number =>
  node.type === "file" ? node.content.size : node.type === "symlink" ? Buffer.byteLength(node.target) : 0;

/** The standard input, output and error, or another device. */
export interface Stream {
  readonly type: "stream";
  read(target: Uint8Array): number;
  write(bytes: Uint8Array): number;
}

export type Descriptor = OpenFile | Channel | Listener | Stream;

/** WASI's first preopened directory. */
export const rootDescriptor = 3;

export class Descriptors {
  /** The sum of all reads. */
  readBytes = 0;
  readonly marks = new CallMarks();
  readonly #open = new Map<number, Descriptor>();
  /** Numbers are not used again, so a late call cannot reach another file. */
  #next = 0;

  get all(): Iterable<Descriptor> {
    return this.#open.values();
  }

  add(descriptor: Descriptor): number {
    this.#open.set(this.#next, descriptor);
    return this.#next++;
  }

  get(number: number): Descriptor | undefined {
    return this.#open.get(number);
  }

  /** Returns undefined if the descriptor is closed or has another type. */
  of<Type extends Descriptor["type"]>(type: Type, number: number): Extract<Descriptor, { type: Type }> | undefined {
    const found = this.#open.get(number);
    return found?.type === type ? (found as Extract<Descriptor, { type: Type }>) : undefined;
  }

  close(number: number, isSilent = false): void {
    const descriptor = this.#open.get(number);
    this.#open.delete(number);
    if (descriptor?.type === "file") {
      descriptor.onClose?.();
      descriptor.handle?.close(isSilent);
    }
    if (descriptor?.type === "socket" || descriptor?.type === "listener") descriptor.close(isSilent);
  }

  /** @param isSilent peers are not told, as after a power loss */
  closeAll(isSilent: boolean): void {
    for (const number of this.#open.keys()) this.close(number, isSilent);
  }
}
