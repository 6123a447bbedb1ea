/*
 * Writes the small files of a data directory, so that a crash or a full disk leaves the old content or the new one.
 */
import { renameSync, rmSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { syncDirectory } from "./sync.ts";

/** The new content is durable when this returns. Only the owner may read it. */
export function replaceFile(path: string, content: string): void {
  const temporary = `${path}.tmp`;
  try {
    writeFileSync(temporary, content, { mode: 0o600, flush: true });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).syscall !== "open") rmSync(temporary, { force: true });
    // The system's error message for a failed write does not contain the file name.
    if (error instanceof Error && !error.message.includes(temporary)) error.message += ` '${temporary}'`;
    throw error;
  }
  renameSync(temporary, path);
  syncDirectory(dirname(path));
}
