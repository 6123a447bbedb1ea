/*
 * Writes a new content of the backend after a damaged one, which LMDB may be unable to open. The damaged one gets a note
 * first. The next start finds that note, and keeps the directory as `db-N.damaged` instead of removing it.
 */
import { existsSync, readdirSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { BackendInstall } from "../../../core/index.ts";
import { replaceFile } from "../disk/replace-file.ts";
import { syncDirectory } from "../disk/sync.ts";
import { Install } from "./install.ts";
import { closeEnvironment } from "./lmdb-environment.ts";

export const contentName = /^db-([0-9]+)$/;
const noteName = "damage.txt";
/** LMDB takes the size of its pages from the file. */
const pageBytes = 4_096;

/** Returns the number of the current content; 0 if there is none. */
export const newestContent = (directory: string): number =>
  Math.max(0, ...readdirSync(directory).map((name) => Number(contentName.exec(name)?.[1] ?? 0)));

/** @param directory has all contents of the backend, and none of them is open */
export function beginReplacement(directory: string, finding: string): BackendInstall {
  const number = newestContent(directory);
  const next = join(directory, `db-${number + 1}`);
  rmSync(`${next}.part`, { recursive: true, force: true });
  return new Install(`${next}.part`, pageBytes, (environment) => {
    closeEnvironment(environment);
    replaceFile(join(directory, `db-${number}`, noteName), `${finding}\n`);
    renameSync(`${next}.part`, next);
    syncDirectory(directory);
  });
}

/** Removes a content that is no longer the current one, or sets it aside if it was damaged. */
export function retireContent(path: string): void {
  if (existsSync(join(path, noteName))) renameSync(path, `${path}.damaged`);
  else rmSync(path, { recursive: true });
}
