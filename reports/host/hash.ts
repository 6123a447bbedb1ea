/*
 * Short hashes that tell whether two shards have tested the same code. They depend on no path.
 */
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";

/** Returns 16 hex digits. The order of the parts does not count. */
export function hashOfTexts(parts: readonly (string | Uint8Array)[]): string {
  const digestOf = (part: string | Uint8Array): string => createHash("sha256").update(part).digest("hex");
  return digestOf([...new Set(parts.map(digestOf))].sort().join()).slice(0, 16);
}

/** The same for the contents of files. */
export const hashOfFiles = (paths: readonly string[]): string => hashOfTexts(paths.map((path) => readFileSync(path)));
