/*
 * Reads a snapshot file: an etcd backend as one bbolt file, followed by its SHA-256 hash if a server wrote it.
 */

import { createHash } from "node:crypto";
import { closeSync, fstatSync, openSync, readSync } from "node:fs";
import { type BackendReader, compareBytes, crc32c, hashOfStoredKeys, refusals, utf8Encode } from "../../core/index.ts";
import { messageOf } from "../../core/text.ts";
import { BboltFile } from "../member/backend/bbolt/reader.ts";

const hashBytes = 32;
/** Size of one read. Most pages are read in order. */
const pieceBytes = 1024 * 1024;
/** The length of a database is a multiple of this; the remainder is the hash. */
const blockBytes = 512;

/** The file cannot be used. The message tells the user why. */
export class SnapshotError extends Error {
  override readonly name = "SnapshotProblem";
}

export interface SnapshotStatus {
  /** CRC-32C over the names, keys and values of all buckets. */
  readonly hash: number;
  readonly revision: number;
  /** Number of keys that are not deleted. */
  readonly totalKey: number;
  /** Size of the database in bytes, without the hash. */
  readonly totalSize: number;
  /** Storage version; empty before 3.6. */
  readonly version: string;
}

export class SnapshotFile {
  #database: BboltFile | undefined;
  readonly #handle: number;
  readonly #sizeBytes: number;
  #piece: { readonly from: number; readonly bytes: Uint8Array } = { from: 0, bytes: new Uint8Array(0) };

  /**
   * @param verb the word with which etcdutl begins its error message
   * @throws SnapshotError when the file cannot be opened
   */
  constructor(path: string, verb: "open" | "stat" = "stat") {
    try {
      this.#handle = openSync(path, "r");
    } catch (error) {
      const text = messageOf(error);
      throw new SnapshotError(`${verb} ${path}: ${/^[A-Z]+: (.*), open /.exec(text)?.[1] ?? text}`);
    }
    this.#sizeBytes = fstatSync(this.#handle).size;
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
    if (!this.#hasHash) throw new SnapshotError("snapshot missing hash but --skip-hash-check=false");
    const end = this.#sizeBytes - hashBytes;
    const expected = this.#read(end, hashBytes);
    const hash = createHash("sha256");
    for (let at = 0; at < end; at += pieceBytes) hash.update(this.#read(at, Math.min(pieceBytes, end - at)));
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

  status(): SnapshotStatus {
    let hash = 0;
    let revision = 0;
    let version = "";
    const live = new Set<string>();
    for (const bucket of this.database.buckets) {
      hash = crc32c(utf8Encode(bucket), hash);
      this.database.scan(bucket, (key, value) => {
        hash = crc32c(value, crc32c(key, hash));
        if (bucket === "key") {
          revision = revisionOf(key);
          const name = keyOf(value);
          if (key.length === 18) live.delete(name);
          else live.add(name);
        } else if (bucket === "meta" && Buffer.from(key).toString() === "storageVersion") {
          version = Buffer.from(value).toString();
        }
        return true;
      });
    }
    return { hash, revision, totalKey: live.size, totalSize: this.database.sizeBytes, version };
  }

  /**
   * Returns the hash of all key revisions up to the given one; 0: all. @throws SnapshotError for a revision that the
   * file lacks
   */
  hashKv(revision: number): { readonly hash: number; readonly hashRevision: number; readonly compactRevision: number } {
    const { database } = this;
    const scan: BackendReader["scan"] = (bucket, { from, to }, visit) => {
      if (!database.buckets.includes(bucket)) return;
      database.scan(bucket, (key, value) => {
        if (compareBytes(key, from) < 0 || value.length === 0) return true;
        return (to === undefined || compareBytes(key, to) < 0) && visit(key, value);
      });
    };
    const get: BackendReader["get"] = (bucket, key) => {
      let found: Uint8Array | undefined;
      scan(bucket, { from: key, to: undefined }, (other, value) => {
        if (compareBytes(other, key) === 0) found = value;
        return false;
      });
      return found;
    };
    const hashed = hashOfStoredKeys({ get, scan, scanLent: scan }, revision);
    if (!hashed.ok) throw new SnapshotError(refusals[hashed.refusal].text);
    return hashed;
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
    const bytes = new Uint8Array(length);
    let at = 0;
    while (at < length) {
      const read = readSync(this.#handle, bytes, at, length - at, position + at);
      if (read === 0) throw new SnapshotError("the file was truncated while it was read; save the snapshot again");
      at += read;
    }
    return bytes;
  }
}

/** Main revision of a stored key. */
const revisionOf = (key: Uint8Array): number =>
  key.length < 8 ? 0 : Number(new DataView(key.buffer, key.byteOffset, key.length).getBigUint64(0));

/** Returns the key of a stored key-value message, whose first field it is, as Latin-1 text. */
function keyOf(value: Uint8Array): string {
  if (value[0] !== 0x0a) return "";
  let length = 0;
  let at = 1;
  for (let shift = 0; shift < 35; shift += 7) {
    const byte = value[at++] ?? 0;
    length += (byte & 127) * 2 ** shift;
    if (byte < 128) break;
  }
  return Buffer.from(value.buffer, value.byteOffset + at, Math.min(length, value.length - at)).toString("latin1");
}
