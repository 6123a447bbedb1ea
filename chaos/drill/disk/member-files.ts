/*
 * The files in a member's directory, for faults that damage them. It follows no symbolic link, so no fault leaves that
 * directory.
 */
import {
  chmodSync,
  closeSync,
  cpSync,
  lstatSync,
  openSync,
  readdirSync,
  readFileSync,
  readSync,
  rmSync,
  truncateSync,
  writeSync,
} from "node:fs";
import { join } from "node:path";
import type { DataFile, DataFiles } from "../../../scenarios/run/faults/disk-damage.ts";

export function copyFiles({ from, to }: { readonly from: string; readonly to: string }): void {
  cpSync(from, to, { recursive: true, verbatimSymlinks: true });
}

/** @param places.original a copy of the directory from before the member's first start */
export function memberFilesOf({
  directory,
  original,
}: {
  readonly directory: string;
  readonly original: string;
}): DataFiles {
  const isWritten = ({ path, size }: DataFile): boolean => {
    const copy = lstatSync(join(original, path), { throwIfNoEntry: false });
    if (copy?.isFile() !== true || copy.size !== size) return true;
    return !readFileSync(join(original, path)).equals(readFileSync(join(directory, path)));
  };
  return {
    written: () =>
      pathsBelow(directory, "")
        .map((path) => dataFileOf(directory, path))
        .filter(isWritten),
    reset: () => {
      for (const name of readdirSync(directory)) rmSync(join(directory, name), { recursive: true });
      copyFiles({ from: original, to: directory });
    },
  };
}

const pathsBelow = (directory: string, below: string): string[] =>
  readdirSync(join(directory, below), { withFileTypes: true }).flatMap((entry) => {
    const path = join(below, entry.name);
    return entry.isDirectory() ? pathsBelow(directory, path) : entry.isFile() ? [path] : [];
  });

/** @param path of a regular file, from that directory */
export function dataFileOf(directory: string, path: string): DataFile {
  const file = join(directory, path);
  const opened = <Result>(flags: string, work: (handle: number) => Result): Result => {
    const handle = openSync(file, flags);
    try {
      return work(handle);
    } finally {
      closeSync(handle);
    }
  };
  const { size, mode } = lstatSync(file);
  // A server may make its finished files read-only.
  const change = (work: () => void): void => {
    chmodSync(file, mode | 0o200);
    work();
    chmodSync(file, mode);
  };
  return {
    path,
    size,
    read: (offset, length) => {
      const bytes = new Uint8Array(length);
      return bytes.subarray(
        0,
        opened("r", (handle) => readSync(handle, bytes, 0, length, offset)),
      );
    },
    write: (offset, bytes) => change(() => opened("r+", (handle) => writeSync(handle, bytes, 0, bytes.length, offset))),
    truncate: (length) => change(() => truncateSync(file, length)),
  };
}
