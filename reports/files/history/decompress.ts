/*
 * Turns the bytes of a history into text. gzip is built in; zstd, xz and bzip2 need the program of that name, because
 * Node 20 cannot read them. The first bytes identify the kind, so standard input works like a file.
 */
import { spawnSync } from "node:child_process";
import { gunzipSync } from "node:zlib";
import { textBytesMax } from "../../../scenarios/check/formats/format.ts";
import { UsageError } from "../../exit-code.ts";
import { textOfFile } from "../text-file.ts";

const programs = { gzip: "\x1f\x8b", zstd: "\x28\xb5\x2f\xfd", xz: "\xfd7zXZ\0", bzip2: "BZh" };
/** Endings of the files that a directory may contain instead of a plain one. */
export const compressedEndings: readonly string[] = [".gz", ".zst", ".xz", ".bz2"];

const has = (bytes: Buffer, magic: string, at = 0): boolean =>
  bytes.toString("latin1", at, at + magic.length) === magic;

/** @throws UsageError for damaged data, archives and binary formats */
export function textOfHistory(name: string, bytes: Buffer): string {
  const program = Object.entries(programs).find(([, magic]) => has(bytes, magic))?.[0];
  const plain = program === undefined ? bytes : decompress(name, bytes, program);
  if (has(plain, "PK\x03\x04") || has(plain, "ustar\0", 257) || has(plain, "ustar  \0", 257)) {
    throw new UsageError(`${name} is an archive; unpack it and give the directory`);
  }
  if (has(plain, "JEPSEN")) throw new UsageError(`${name} is Jepsen's binary format; give the history.edn beside it`);
  return textOfFile(name, plain);
}

function decompress(name: string, input: Buffer, program: string): Buffer {
  try {
    if (program === "gzip") return gunzipSync(input, { maxOutputLength: textBytesMax });
    const { error, status, stdout, stderr } = spawnSync(program, ["-dc"], { input, maxBuffer: textBytesMax });
    if (status === 0 && error === undefined) return stdout;
    throw status === null ? error : new Error(String(stderr).trim().split("\n")[0]);
  } catch (cause) {
    const code = cause instanceof Error && "code" in cause ? cause.code : undefined;
    if (code === "ENOENT") throw new UsageError(`${name} is compressed with ${program}; install that program`);
    if (code === "ENOBUFS" || code === "ERR_BUFFER_TOO_LARGE") {
      throw new UsageError(`${name} contains more than ${textBytesMax} bytes, which is the maximum for a history`);
    }
    const reason = cause instanceof Error ? cause.message : `${program} was killed`;
    throw new UsageError(`${name}: cannot be decompressed: ${reason}; copy the whole file again`, { cause });
  }
}
