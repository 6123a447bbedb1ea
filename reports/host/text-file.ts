/*
 * Reads the text files that users give to commands: plans, histories, verdicts and results of shards.
 */
import { closeSync, openSync, readSync } from "node:fs";
import { gunzipSync } from "node:zlib";
import { readDecoded, textBytesMax } from "../../scenarios/check/formats/format.ts";
import { parseJson } from "../../scenarios/plan/plan-format.ts";
import { issueText } from "../../scenarios/shape.ts";
import { UsageError } from "./exit-code.ts";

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
