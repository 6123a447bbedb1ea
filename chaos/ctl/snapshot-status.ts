/*
 * Computes what `etcdutl snapshot status` and `etcdutl hashkv` print, from the buckets of a backend.
 */
import {
  type BackendReader,
  compareBytes,
  crc32c,
  hashOfStoredKeys,
  LargeMap,
  refusals,
  utf8Encode,
} from "../../core/index.ts";
import { heapProblem } from "../member/backend/heap-need.ts";
import { type Buckets, SnapshotError } from "./snapshot-file.ts";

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

/** Reads all buckets once. */
export function statusOf(database: Buckets): SnapshotStatus {
  let hash = 0;
  let revision = 0;
  let version = "";
  const live = new LargeMap<string, true>();
  for (const bucket of database.buckets) {
    hash = crc32c(utf8Encode(bucket), hash);
    database.scan(bucket, (key, value) => {
      hash = crc32c(value, crc32c(key, hash));
      if (bucket === "key") {
        revision = revisionOf(key);
        const name = keyOf(value);
        if (key.length === 18) live.delete(name);
        else live.set(name, true);
      } else if (bucket === "meta" && Buffer.from(key).toString() === "storageVersion") {
        version = Buffer.from(value).toString();
      }
      return true;
    });
  }
  return { hash, revision, totalKey: live.size, totalSize: database.sizeBytes, version };
}

/**
 * Returns the hash of all key revisions up to the given one; 0: all.
 *
 * @throws SnapshotError for a revision that the backend lacks
 */
export function hashKvOf(
  database: Buckets,
  revision: number,
): { readonly hash: number; readonly hashRevision: number; readonly compactRevision: number } {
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
  const tooSmall = heapProblem({ scanLent: scan }, Number.POSITIVE_INFINITY);
  if (tooSmall !== undefined) throw new SnapshotError(tooSmall);
  const hashed = hashOfStoredKeys({ get, scan, scanLent: scan }, revision);
  if (!hashed.ok) throw new SnapshotError(refusals[hashed.refusal].text);
  return hashed;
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
