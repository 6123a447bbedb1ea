/*
 * Removes the directory of a content that is no longer needed. The system needs seconds to free the pages and blocks of a
 * file of some gigabytes, so that happens on a thread.
 */
import { randomUUID } from "node:crypto";
import { renameSync, rmSync, statSync } from "node:fs";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { messageOf } from "../../../core/text.ts";
import { writeToStandardError } from "../log/line-file.ts";

/** A file up to this size is removed at once, which takes no longer than a commit. */
const atOnceBytesMax = 4 * 1024 * 1024;

/**
 * Frees the name of the directory at once. What a crash leaves of it has the ending `.part`, so the next start removes it.
 *
 * @param closed resolves when this process has closed the files; otherwise their last close would do the work
 * @returns resolves when the space is free
 * @throws if the name cannot be freed
 */
export function removeContent(directory: string, closed: Promise<void> = Promise.resolve()): Promise<void> {
  const bytes = statSync(join(directory, "data.mdb"), { throwIfNoEntry: false })?.size ?? 0;
  if (bytes <= atOnceBytesMax) {
    rmSync(directory, { recursive: true, force: true });
    return closed;
  }
  const aside = `${directory}.${randomUUID()}.part`;
  renameSync(directory, aside);
  return closed.then(() => rm(aside, { recursive: true, force: true }));
}

/** The member does not depend on a removal, so it continues after a failed one. */
export function reportFailedRemoval(error: unknown): void {
  writeToStandardError(`cannot remove an old backend: ${messageOf(error)}; the next start tries again\n`);
}
