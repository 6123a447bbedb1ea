/*
 * Reads and replaces the text files that users give to commands: plans, histories, verdicts and results of shards.
 */
import { randomUUID } from "node:crypto";
import { accessSync, closeSync, constants, mkdirSync, openSync, readSync, renameSync, writeFileSync } from "node:fs";
import { gunzipSync } from "node:zlib";
import { readDecoded, textBytesMax } from "../../scenarios/check/formats/format.ts";
import { parseJson } from "../../scenarios/plan/plan-format.ts";
import { issueText } from "../../scenarios/shape.ts";
import { UsageError } from "../exit-code.ts";

/**
 * @throws UsageError with file, line and column for invalid bytes, or for a file that is too large; the error of the
 * file system for a file that cannot be read
 */
export function readTextFile(path: string, bytesMax: number = textBytesMax): string {
  const file = openSync(path, "r");
  try {
    const read = (into: Uint8Array): number => readSync(file, into);
    const gunzip = (bytes: Uint8Array, maxOutputLength: number): Uint8Array => gunzipSync(bytes, { maxOutputLength });
    const decoded = readDecoded(path, { read, gunzip }, bytesMax);
    if (!decoded.ok) throw new UsageError(decoded.error);
    return decoded.text;
  } finally {
    closeSync(file);
  }
}

/** Returns the value in a JSON file, unchecked. @throws UsageError as {@link readTextFile}, and for invalid JSON */
export function readJsonFile(path: string): unknown {
  const parsed = parseJson(readTextFile(path));
  if (parsed.ok) return parsed.value;
  throw new UsageError(issueText({ ...parsed.issue, place: path }));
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
