/*
 * Builds the crash test of an embedded store. It needs gcc and Debian's package libNAME-dev.
 */
import { execFileSync } from "node:child_process";
import { copyFileSync, existsSync } from "node:fs";
import { join } from "node:path";

const headers = { sqlite3: "sqlite3.h", lmdb: "lmdb.h", leveldb: "leveldb/c.h" };
export type StoreName = keyof typeof headers;

/** Says what this machine lacks for that store. */
export const whyNotBuilt = (name: StoreName): string | undefined =>
  existsSync(`/usr/include/${headers[name]}`) ? undefined : `lib${name}-dev is not installed`;

/** Writes the three commands into an empty folder, and returns it. */
export function buildStoreTest(name: StoreName, folder: string): string {
  const program = join(folder, "first_create");
  execFileSync("gcc", ["-O1", "-o", program, join(import.meta.dirname, `${name}.c`), `-l${name}`]);
  for (const command of ["singleton_driver_commit", "eventually_intact"]) copyFileSync(program, join(folder, command));
  return folder;
}
