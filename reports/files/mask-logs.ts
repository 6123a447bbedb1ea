/*
 * Removes the secrets from the logs of real processes. The processes write these files themselves, and the checks read
 * them, so the mask applies after the run.
 */
import { closeSync, openSync, readdirSync, readSync, statSync } from "node:fs";
import { join } from "node:path";
import { OutputFile } from "../host/output.ts";
import { maskableLengthOf, presentMask } from "../host/secrets.ts";

const pieceBytes = 2 ** 20;

/** Rewrites each file with a secret. @param path a file or a directory, which may be missing @throws UsageError */
export function maskLogs(path: string): void {
  const stats = statSync(path, { throwIfNoEntry: false });
  if (stats?.isDirectory()) for (const name of readdirSync(path)) maskLogs(join(path, name));
  const mask = presentMask();
  if (!stats?.isFile() || piecesOf(path).every((piece) => mask(piece) === piece)) return;
  const file = new OutputFile(path);
  try {
    for (const piece of piecesOf(path)) file.write(Buffer.from(mask(piece), "latin1"));
    file.complete();
  } finally {
    file.discard();
  }
}

/** Yields one character for each byte. A piece ends with a whole line, unless that line is longer than the piece. */
function* piecesOf(path: string): Generator<string> {
  const [file, bytes] = [openSync(path, "r"), Buffer.allocUnsafe(pieceBytes)];
  try {
    for (let position = 0, length = 0; ; position += length) {
      length = readSync(file, bytes, 0, pieceBytes, position);
      if (length === 0) return;
      if (length === pieceBytes) length = maskableLengthOf(bytes, true);
      yield bytes.toString("latin1", 0, length);
    }
  } finally {
    closeSync(file);
  }
}
