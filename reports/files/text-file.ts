/*
 * Reads and replaces the text files that users give to commands: plans, histories, verdicts and results of shards.
 */
import { randomUUID } from "node:crypto";
import { accessSync, constants, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { gunzipSync } from "node:zlib";
import { decodeText, textBytesMax } from "../../scenarios/check/formats/format.ts";
import { UsageError } from "../exit-code.ts";

/**
 * @throws UsageError with file, line and column for invalid bytes, and the error of the file system for a file that
 * cannot be read
 */
export function readTextFile(path: string): string {
  return textOfFile(path, readFileSync(path));
}

/** As {@link readTextFile}, for a file that was read already. */
export function textOfFile(path: string, contents: Uint8Array): string {
  const decoded = decodeText(path, contents, (bytes) => gunzipSync(bytes, { maxOutputLength: textBytesMax }));
  if (!decoded.ok) throw new UsageError(decoded.error);
  return decoded.text;
}

/** Writes the file in one step, so that a reader never sees a part of it, even if this process is killed. */
export function replaceTextFile(path: string, text: string): void {
  const temporary = `${path}.${randomUUID()}.tmp`;
  writeFileSync(temporary, text, { flush: true });
  renameSync(temporary, path);
}

/** Creates the directory that an option names. @throws UsageError when it cannot be written */
export function requireWritableDirectory(option: `--${string}`, path: string): void {
  try {
    mkdirSync(path, { recursive: true });
    accessSync(path, constants.W_OK);
  } catch (cause) {
    throw new UsageError(`${option} ${path}: ${String(cause)}; give a directory that can be written`, { cause });
  }
}
