/*
 * `opendir` in its three forms. Node does not expose its native module, so a directory is read with `readdir` when it
 * is opened. POSIX allows that: a listing need not show later changes.
 */

import fs, { type Dirent, type PathLike } from "node:fs";
import { callbackify } from "node:util";
import { checkPath, pathTextOf, withCallback } from "./arguments.ts";

type Options = { readonly encoding?: BufferEncoding; readonly recursive?: boolean } | undefined;
type Callback = (error: unknown, entry?: Dirent | null) => void;

class Dir {
  readonly path: string;
  /** The next one is last. Undefined after `close`. */
  #entries: Dirent[] | undefined;

  constructor(path: PathLike, entries: Dirent[]) {
    this.path = pathTextOf(path);
    this.#entries = entries.reverse();
  }

  #open(): Dirent[] {
    if (this.#entries !== undefined) return this.#entries;
    throw Object.assign(new Error("Directory handle was closed"), { code: "ERR_DIR_CLOSED" });
  }

  readSync(): Dirent | null {
    return this.#open().pop() ?? null;
  }

  closeSync(): void {
    this.#open();
    this.#entries = undefined;
  }

  read(done?: Callback): unknown {
    return answer(async () => this.readSync(), done);
  }

  close(done?: Callback): unknown {
    return answer(async () => this.closeSync(), done);
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Dirent> {
    try {
      for (let entry = this.readSync(); entry !== null; entry = this.readSync()) yield entry;
    } finally {
      this.closeSync();
    }
  }

  entries(): AsyncGenerator<Dirent> {
    return this[Symbol.asyncIterator]();
  }

  [Symbol.dispose](): void {
    this.#entries = undefined;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#entries = undefined;
  }
}

const answer = (work: () => Promise<unknown>, done?: Callback): unknown =>
  done === undefined ? work() : Reflect.apply(callbackify(work), undefined, [done]);

function rethrow(thrown: unknown): never {
  if (thrown instanceof Error && "syscall" in thrown)
    Object.assign(thrown, { syscall: "opendir", message: thrown.message.replace("scandir", "opendir") });
  throw thrown;
}

/** That of node:fs/promises. */
export const opendir = async (path: PathLike, options?: Options): Promise<Dir> =>
  new Dir(path, await fs.promises.readdir(path, { ...options, withFileTypes: true }).catch(rethrow));

/** Those of node:fs. */
export const directoryFunctions = {
  Dir,
  opendir: withCallback(opendir, checkPath),
  opendirSync(path: PathLike, options?: Options): Dir {
    try {
      return new Dir(path, fs.readdirSync(path, { ...options, withFileTypes: true }));
    } catch (thrown) {
      return rethrow(thrown);
    }
  },
};
