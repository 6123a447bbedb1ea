/*
 * Adds the checksum to each record that goes to LMDB, and checks it in each one that comes back.
 *
 * The main tree of a file has the number of its format, beside the trees of the buckets. Format 1 has neither that entry
 * nor checksums. Releases up to 0.6.0 refuse a file with such an entry, so they never take a checksum for data.
 */
import { join } from "node:path";
import type { Database, RootDatabase } from "lmdb";
import { type Bucket, damagedRecordText, openRecord, recordChecksumBytes, sealRecord } from "../../../core/index.ts";
import { nativeChecksum } from "../native-checksum.ts";
import { BackendError, DamagedBackend } from "../start-error.ts";
import { formatKey } from "./lmdb-format.ts";

type Bytes = Uint8Array;

export const backendFormat = 2;

/** A member has another instance, which reports a missing library. */
const checksum = nativeChecksum({ warn: () => {} });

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
    return this.format === 1 ? stored : this.#checked(bucket, key, stored);
  }

  /**
   * Checks the records on both sides of a key. A damaged key misleads LMDB's binary search, which then ends next to it.
   * Without this check, an existing record could seem to be absent.
   *
   * @throws DamagedBackend
   */
  checkAround(bucket: Bucket, database: Database<Bytes, Bytes>, start: Bytes, transaction?: ReadTransaction): void {
    if (start.length === 0) return;
    for (const reverse of [true, false]) {
      const range = { start, reverse, limit: 1, ...(transaction && { transaction }) };
      for (const { key, value } of database.getRange(range)) this.open(bucket, key, value);
    }
  }

  #checked(bucket: Bucket, key: Bytes, stored: Bytes): Bytes {
    const value = openRecord(bucket, key, stored, checksum);
    if (value !== undefined) return value;
    const damage = new DamagedBackend(`${join(this.#directory, "data.mdb")}: ${damagedRecordText(bucket, key)}`);
    this.onDamage(damage);
    throw damage;
  }
}

export type ReadTransaction = ReturnType<RootDatabase["useReadTransaction"]>;
