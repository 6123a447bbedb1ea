/*
 * `opendir` in its three forms. Node does not expose its native module, so a directory is read with `readdir` when it
 * is opened. POSIX allows that: a listing need not show later changes.
 */

import fs, { type Dirent, type PathLike } from "node:fs";
import { callbackify } from "node:util";
import { checkOptions, checkPath, isUint32, pathTextOf, withCallback } from "./arguments.ts";

type Options = fs.OpenDirOptions | BufferEncoding | undefined;
type Callback = (error: unknown, entry?: Dirent | null) => void;

const { opendir: realOpendir } = fs;

/** @throws Node's error for wrong arguments */
function checkOpening(path: unknown, options: unknown): void {
  checkPath(path);
  checkOptions(options);
  const { bufferSize } = { bufferSize: 32, ...Object(options) };
  if (!isUint32(bufferSize) || bufferSize === 0) realOpendir("", { bufferSize }, () => undefined);
}

/** The options for `readdir`. */
const listingOf = (options: Options): fs.ObjectEncodingOptions & { withFileTypes: true } => ({
  ...(typeof options === "string" ? { encoding: options } : Object(options)),
  withFileTypes: true,
});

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
export async function opendir(path: PathLike, options?: Options): Promise<Dir> {
  checkOpening(path, options);
  return new Dir(path, await fs.promises.readdir(path, listingOf(options)).catch(rethrow));
}

/** Those of node:fs. */
export const directoryFunctions = {
  Dir,
  opendir: withCallback(opendir, 1, checkOpening),
  opendirSync(path: PathLike, options?: Options): Dir {
    checkOpening(path, options);
    try {
      return new Dir(path, fs.readdirSync(path, listingOf(options)));
    } catch (thrown) {
      return rethrow(thrown);
    }
  },
};
