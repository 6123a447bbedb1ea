/*
 * Locks a data directory for one process. The kernel holds the lock (flock on `member/lock`), so that it ends with the
 * process in any case, and other containers respect it. A file with a process id would not do: another container has
 * other process ids.
 */

import { closeSync, openSync } from "node:fs";
import { join } from "node:path";
import { messageOf } from "../../../core/text.ts";
import { loadLibc } from "../libc.ts";

export interface DirectoryLock {
  release(): void;
}

/**
 * @returns undefined if another process holds the lock
 * @throws an error that names the file if the directory cannot be locked
 */
export const tryLock = (memberDirectory: string): Promise<DirectoryLock | undefined> =>
  tryLockFile(join(memberDirectory, "lock"));

/** Like {@link tryLock}, for any file. A stock etcd locks its backend in the same way. */
export async function tryLockFile(path: string): Promise<DirectoryLock | undefined> {
  const handle = openSync(path, "a", 0o600);
  try {
    const libc = await loadLibc();
    if (libc.lock(handle)) return { release: () => closeSync(handle) };
  } catch (error) {
    closeSync(handle);
    const reason = messageOf(error);
    throw new Error(`cannot lock ${path}: ${reason}`);
  }
  closeSync(handle);
  return undefined;
}
