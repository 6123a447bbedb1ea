/*
 * Adds the checksum to each record that goes to LMDB, and checks it in each one that comes back.
 *
 * The main tree of a file has the number of its format, beside the trees of the buckets. Format 1 has neither that entry
 * nor checksums. Releases up to 0.6.0 refuse a file with such an entry, so they never take a checksum for data.
 */
import { join } from "node:path";
import type { Database, RootDatabase } from "lmdb";
import {
  type Bucket,
  compareBytes,
  damagedRecordText,
  openRecord,
  recordChecksumBytes,
  sealRecord,
} from "../../../core/index.ts";
import { nativeChecksum as checksum } from "../native-checksum.ts";
import { BackendError, DamagedBackend } from "../start-error.ts";
import { formatKey } from "./lmdb-format.ts";

type Bytes = Uint8Array;

export const backendFormat = 2;

/** Returns the stored form of a record in a buffer of its own. */
export const sealed = (bucket: Bucket, key: Bytes, value: Bytes): Bytes =>
  sealRecord(bucket, key, value, new Uint8Array(value.length + recordChecksumBytes), checksum);

const reused = new Uint8Array(64 * 1024);
const reusedViews: (Bytes | undefined)[] = [];
/** A view for each longer record would take more memory than it saves time. */
const viewBytesMax = 4_096;

/** Like {@link sealed}, but the result is valid only until the next call. */
export function sealedLent(bucket: Bucket, key: Bytes, value: Bytes): Bytes {
  const length = value.length + recordChecksumBytes;
  if (length > reused.length) return sealed(bucket, key, value);
  const target = reusedViews[length] ?? reused.subarray(0, length);
  if (length <= viewBytesMax) reusedViews[length] = target;
  return sealRecord(bucket, key, value, target, checksum);
}

/** The entry of the main tree. It has a checksum too, so that damage does not look like a later format. */
export const formatEntry = {
  key: formatKey,
  value: sealRecord("meta", formatKey, Uint8Array.of(backendFormat), new Uint8Array(1 + recordChecksumBytes)),
};

/** Reads the records of one file. */
export class RecordReader {
  readonly format: number;
  /** Called before a read throws DamagedBackend. */
  onDamage: (damage: DamagedBackend) => void = () => {};
  #directory: string;

  /** @throws BackendError if this release cannot read the format */
  constructor(root: RootDatabase<Bytes, Bytes>, directory: string) {
    this.#directory = directory;
    const stored = root.get(formatKey);
    this.format = stored === undefined ? 1 : (this.#checked("meta", formatKey, stored)[0] ?? 0);
    if (this.format <= backendFormat) return;
    throw new BackendError(
      `${directory} has format ${this.format}, and this release reads formats up to ${backendFormat}; use the release that wrote it`,
    );
  }

  /** The directory of the file was renamed. */
  movedTo(directory: string): void {
    this.#directory = directory;
  }

  /**
   * Returns the value as a view of the stored bytes.
   *
   * @throws DamagedBackend
   */
  open(bucket: Bucket, key: Bytes, stored: Bytes): Bytes {
    if (this.format === 1) return new Uint8Array(stored.buffer, stored.byteOffset, stored.length);
    return this.#checked(bucket, key, stored);
  }

  /**
   * Checks that a scan from this key begins at the right record. A damaged key in a leaf or in a branch page misleads
   * LMDB's search, which then ends between two records that do not enclose the key.
   *
   * @throws DamagedBackend
   */
  checkStart(search: Search): void {
    if (search.key.length === 0) return;
    const after = this.#orderOfNeighbour(search, "after");
    if (after !== 0) this.#checkBetween(search, after);
  }

  /**
   * Checks that a key which LMDB did not find lies between two intact records.
   *
   * @throws DamagedBackend
   */
  checkAbsent(search: Search): void {
    this.#checkBetween(search, this.#orderOfNeighbour(search, "after"));
  }

  #checkBetween(search: Search, after: number): void {
    if (after > 0 && this.#orderOfNeighbour(search, "before") < 0) return;
    const key = Buffer.from(search.key).toString("hex");
    this.#fail(
      `a branch page of bucket "${search.bucket}" is damaged: the search for record ${key} ends at another place`,
    );
  }

  /** Checks the record at which LMDB's search ends, and compares it with the key. */
  #orderOfNeighbour({ bucket, database, key: start, transaction }: Search, side: "before" | "after"): number {
    const range = { start, reverse: side === "before", limit: 1, ...(transaction && { transaction }) };
    for (const { key, value } of database.getRange(range)) {
      this.open(bucket, key, value);
      return compareBytes(key, start);
    }
    return side === "before" ? -1 : 1;
  }

  #checked(bucket: Bucket, key: Bytes, stored: Bytes): Bytes {
    return openRecord(bucket, key, stored, checksum) ?? this.#fail(damagedRecordText(bucket, key));
  }

  #fail(finding: string): never {
    const damage = new DamagedBackend(`${join(this.#directory, "data.mdb")}: ${finding}`);
    this.onDamage(damage);
    throw damage;
  }
}

/** Without a transaction, it searches the last commit. */
interface Search {
  readonly bucket: Bucket;
  readonly database: Database<Bytes, Bytes>;
  readonly key: Bytes;
  readonly transaction?: ReadTransaction | undefined;
}

export type ReadTransaction = ReturnType<RootDatabase["useReadTransaction"]>;
