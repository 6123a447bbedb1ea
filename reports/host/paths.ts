/*
 * Paths on this computer. Both worlds and the member use this file, so it imports only Node.
 */

import { accessSync, closeSync, constants, existsSync, fsyncSync, openSync, realpathSync, statSync } from "node:fs";
import { delimiter, dirname, join, resolve } from "node:path";

/** The directory of reports, unless `--out` names another. */
export const defaultOut = join("reports", "out");

/** Whether the POSIX path is that directory or lies below it. It follows no links. */
export const isBelow = (path: string, directory: string): boolean =>
  path === directory || path.startsWith(`${directory}/`);

/** Returns undefined if the system call fails with one of these codes, such as "ENOENT". It throws each other error. */
export function unlessFailsWith<Result>(codes: readonly string[], call: () => Result): Result | undefined {
  try {
    return call();
  } catch (error) {
    if (!codes.includes(Object(error).code)) throw error;
    return undefined;
  }
}

/** @param rights bits such as `constants.R_OK` */
export function mayAccess(path: string, rights: number): boolean {
  try {
    accessSync(path, rights);
    return true;
  } catch (error) {
    if (typeof error !== "object" || error === null || !("code" in error)) throw error;
    return false;
  }
}

/** Whether the path leads to a regular file that this user may run. */
export const isExecutable = (path: string): boolean => mayAccess(path, constants.X_OK) && statSync(path).isFile();

/** Whether the path leads to a regular file that this user may read. */
export const isReadable = (path: string): boolean => mayAccess(path, constants.R_OK) && statSync(path).isFile();

/** The variables with which a process in any directory finds the programs of this PATH, by default the user's. */
export function pathVariablesOf(given = process.env["PATH"]): { readonly PATH: string; readonly VIRTUAL_ENV?: string } {
  // npx adds folders, most of which do not exist. They would change the digest of a replay.
  const folders = (given?.split(delimiter) ?? [])
    .filter((folder) => existsSync(folder) && !folder.endsWith("/node-gyp-bin"))
    .map((folder) => resolve(folder));
  const environment = folders.map((folder) => dirname(folder)).find((folder) => existsSync(join(folder, "pyvenv.cfg")));
  return { PATH: [...new Set(folders)].join(delimiter), ...(environment && { VIRTUAL_ENV: environment }) };
}

/**
 * Makes the name of a file durable, and those of the directories above it. This process or a killed one may have created
 * them, and POSIX lets a new directory vanish with all its synced files.
 */
export function syncPathTo(path: string): void {
  const directory = realpathSync(dirname(path));
  const handle = openSync(directory, "r");
  try {
    fsyncSync(handle);
  } finally {
    closeSync(handle);
  }
  const parent = dirname(directory);
  const isOnSameDisk = parent !== directory && statSync(parent).dev === statSync(directory).dev;
  if (isOnSameDisk && mayAccess(parent, constants.R_OK | constants.W_OK)) syncPathTo(directory);
}
