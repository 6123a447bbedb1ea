/*
 * Reads a snapshot file: an etcd backend as one bbolt file, followed by its SHA-256 hash if a server wrote it.
 */

import { createHash } from "node:crypto";
import { closeSync, fstatSync, openSync, readSync } from "node:fs";
import { compareBytes, type Visit } from "../../core/index.ts";
import { messageOf } from "../../core/text.ts";
import { BboltFile } from "../../core/wire/bbolt/reader.ts";

const hashBytes = 32;
/** Size of one read. Most pages are read in order. */
const pieceBytes = 1024 * 1024;
/** The length of a database is a multiple of this; the remainder is the hash. */
const blockBytes = 512;

export const missingHashText = "snapshot missing hash but --skip-hash-check=false";

/** The file cannot be used. The message tells the user why. */
export class SnapshotError extends Error {
  override readonly name = "SnapshotProblem";
}

/** The content of a backend, with etcd's names of the buckets. */
export interface Buckets {
  readonly buckets: readonly string[];
  readonly sizeBytes: number;
  scan(bucket: string, visit: Visit): void;
}

/** The first bytes of the formats in which backup tools store snapshots, each with the command that unpacks it. */
const packings = [
  { magic: "PK\x03\x04", what: "a zip archive", command: "unzip" },
  { magic: "\x1f\x8b", what: "compressed with gzip", command: "gunzip" },
  { magic: "\x28\xb5\x2f\xfd", what: "compressed with zstd", command: "unzstd" },
  { magic: "\xfd7zXZ\0", what: "compressed with xz", command: "unxz" },
  { magic: "BZh", what: "compressed with bzip2", command: "bunzip2" },
  { magic: "ustar", at: 257, what: "a tar archive", command: "tar -xf" },
];

export class SnapshotFile {
  #database: BboltFile | undefined;
  readonly #handle: number;
  readonly #sizeBytes: number;
  #piece: { readonly from: number; readonly bytes: Uint8Array } = { from: 0, bytes: new Uint8Array(0) };

  /**
   * @param verb the word with which etcdutl begins its error message
   * @throws SnapshotError when the file cannot be opened, is a pipe, or is packed
   */
  constructor(path: string, verb: "open" | "stat" = "stat") {
    try {
      this.#handle = openSync(path, "r");
    } catch (error) {
      const text = messageOf(error);
      throw new SnapshotError(`${verb} ${path}: ${/^[A-Z]+: (.*), open /.exec(text)?.[1] ?? text}`);
    }
    const file = fstatSync(this.#handle);
    if (file.isFIFO()) {
      this.close();
      throw new SnapshotError(
        `${path} is a pipe, but a snapshot is not read in order; save it to a file, and give that`,
      );
    }
    this.#sizeBytes = file.size;
    const head = Buffer.from(this.#read(0, Math.min(this.#sizeBytes, blockBytes))).toString("latin1");
    const packing = packings.find(({ magic, at }) => head.startsWith(magic, at));
    if (packing === undefined) return;
    this.close();
    throw new SnapshotError(`${path} is ${packing.what}; unpack it with ${packing.command}, and give the result`);
  }

  /** @throws BboltError when the file is not a bbolt database */
  get database(): BboltFile {
    this.#database ??= new BboltFile({
      sizeBytes: this.#sizeBytes - (this.#hasHash ? hashBytes : 0),
      read: (position, length) => this.#readAhead(position, length),
    });
    return this.#database;
  }

  /** @throws SnapshotError when the hash is missing or wrong */
  checkHash(): void {
    if (!this.#hasHash) throw new SnapshotError(missingHashText);
    const end = this.#sizeBytes - hashBytes;
    const expected = this.#read(end, hashBytes);
    const hash = createHash("sha256");
    const piece = new Uint8Array(pieceBytes);
    for (let at = 0; at < end; at += pieceBytes) hash.update(this.#fill(piece.subarray(0, end - at), at));
    const found = new Uint8Array(hash.digest());
    if (compareBytes(expected, found) !== 0) {
      throw new SnapshotError(`expected sha256 [${expected.join(" ")}], got [${found.join(" ")}]`);
    }
  }

  /** @throws SnapshotError with a list of all errors in the database */
  checkIntegrity(): void {
    const problems = this.database.check();
    if (problems.length === 0) return;
    throw new SnapshotError(
      `snapshot file integrity check failed. ${problems.length} errors found.\n${problems.join("\n")}`,
    );
  }

  close(): void {
    closeSync(this.#handle);
  }

  get #hasHash(): boolean {
    return this.#sizeBytes % blockBytes === hashBytes;
  }

  /** Returns a view of the last chunk if it holds the range. A chunk never changes after it was read. */
  #readAhead(position: number, length: number): Uint8Array {
    const { from, bytes } = this.#piece;
    if (position < from || position + length > from + bytes.length) {
      if (length >= pieceBytes) return this.#read(position, length);
      this.#piece = { from: position, bytes: this.#read(position, Math.min(pieceBytes, this.#sizeBytes - position)) };
    }
    const at = position - this.#piece.from;
    return this.#piece.bytes.subarray(at, at + length);
  }

  #read(position: number, length: number): Uint8Array {
    return this.#fill(new Uint8Array(length), position);
  }

  #fill(bytes: Uint8Array, position: number): Uint8Array {
    const { length } = bytes;
    let at = 0;
    while (at < length) {
      const read = readSync(this.#handle, bytes, at, length - at, position + at);
      if (read === 0) throw new SnapshotError("the file was truncated while it was read; save the snapshot again");
      at += read;
    }
    return bytes;
  }
}
