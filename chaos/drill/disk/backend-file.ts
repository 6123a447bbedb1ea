/*
 * Reads and changes the backend of a running Faultline member from outside. LMDB allows several processes to open one
 * file. For faults only.
 */
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { open } from "lmdb";
import type { Random } from "../../../core/index.ts";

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
 * Flips the last bit of a random value in the older half of the stored entries. The member can be running: it reads the
 * changed value as if it had always been stored.
 *
 * @returns which entry; undefined if there is none
 */
export function flipStoredValue(backend: string, random: Random): string | undefined {
  const encodings = { encoding: "binary", keyEncoding: "binary" } as const;
  const environment = open<Uint8Array, Uint8Array>({ path: backend, noSubdir: false, maxDbs: 16, ...encodings });
  try {
    const entries = environment.openDB<Uint8Array, Uint8Array>({ name: "key", ...encodings });
    const keys = [...entries.getKeys({})].map((key) => Uint8Array.from(key));
    const number = random.below(Math.max(1, keys.length >> 1));
    const key = keys[number];
    const value = key === undefined ? undefined : entries.get(key);
    if (key === undefined || value === undefined || value.length === 0) return undefined;
    const flipped = Uint8Array.from(value);
    flipped[flipped.length - 1] = (flipped[flipped.length - 1] ?? 0) ^ 1;
    environment.transactionSync(() => entries.putSync(key, flipped));
    return `stored entry ${number + 1} of ${keys.length}`;
  } finally {
    void environment.close();
  }
}
