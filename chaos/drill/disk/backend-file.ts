/*
 * Reads and changes the backend of a running Faultline member from outside. LMDB allows several processes to open one
 * file. For faults only.
 */
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { type Database, open } from "lmdb";
import { type Bucket, buckets, type Random, recordChecksumBytes, sealRecord } from "../../../core/index.ts";

/** Directories of the member's backends. There is one, except while a new backend replaces it. */
export function backendsOf(directory: string): string[] {
  const names = existsSync(directory) ? readdirSync(directory).filter((name) => /^db-\d+$/.test(name)) : [];
  return names.map((name) => join(directory, name)).filter((path) => existsSync(join(path, "data.mdb")));
}

/** Length of the file that belongs to the latest commit. Bytes after it come from a commit that did not finish. */
export function committedBytes(backend: string): number {
  const environment = open({ path: backend, noSubdir: false, readOnly: true, encoding: "binary" });
  const { lastPageNumber, pageSize } = environment.getStats() as {
    readonly lastPageNumber: number;
    readonly pageSize: number;
  };
  void environment.close();
  return (lastPageNumber + 1) * pageSize;
}

/**
 * Flips the last bit of a random value in the older half of the stored entries, and gives it a matching checksum. The
 * member can be running: it reads the changed value as if it had always been stored.
 *
 * @returns which entry; undefined if there is none
 */
export const flipStoredValue = (backend: string, random: Random): string | undefined =>
  withBuckets(backend, (bucketOf) => {
    const entries = bucketOf("key");
    const keys = keysOf(entries);
    const number = random.below(Math.max(1, keys.length >> 1));
    const key = keys[number];
    const stored = key === undefined ? undefined : entries.get(key);
    if (key === undefined || stored === undefined) return undefined;
    const value = Uint8Array.from(stored.subarray(0, -recordChecksumBytes));
    value[value.length - 1] = (value.at(-1) ?? 0) ^ 1;
    entries.putSync(key, sealRecord("key", key, value, new Uint8Array(stored.length)));
    return `stored entry ${number + 1} of ${keys.length}`;
  });

/** Flips a random bit of a record, in bucket `key` with a probability of at least one half. @returns which record */
export const damageStoredRecord = (backend: string, random: Random): string | undefined =>
  withBuckets(backend, (bucketOf) => {
    const filled = buckets.filter((name) => bucketOf(name).getKeysCount() > 0);
    const name = filled.includes("key") && random.below(2) === 0 ? "key" : filled[random.below(filled.length || 1)];
    if (name === undefined) return undefined;
    const records = bucketOf(name);
    const keys = keysOf(records);
    const number = random.below(keys.length);
    const key = keys[number] as Uint8Array;
    const stored = Uint8Array.from(records.get(key) as Uint8Array);
    const position = random.below(stored.length);
    stored[position] = (stored[position] ?? 0) ^ (1 << random.below(8));
    records.putSync(key, stored);
    return `record ${number + 1} of ${keys.length} in bucket ${name}`;
  });

type Records = Database<Uint8Array, Uint8Array>;

const keysOf = (records: Records): Uint8Array[] => Array.from(records.getKeys({}), (key) => Uint8Array.from(key));

/** One transaction keeps the member from changing a record between its read and its write. */
function withBuckets<Result>(backend: string, change: (bucketOf: (name: Bucket) => Records) => Result): Result {
  const encodings = { encoding: "binary", keyEncoding: "binary" } as const;
  const environment = open<Uint8Array, Uint8Array>({
    path: backend,
    noSubdir: false,
    overlappingSync: false,
    maxDbs: 16,
    ...encodings,
  });
  try {
    const opened = new Map(buckets.map((name) => [name, environment.openDB({ name, ...encodings }) as Records]));
    return environment.transactionSync(() => change((name) => opened.get(name) as Records));
  } finally {
    void environment.close();
  }
}
