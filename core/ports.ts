/*
 * Interfaces that a world provides to a member and that answer at once: random numbers, checksums and the backend.
 * Everything that takes time is an Input or an Output instead.
 */

/** A named, independent stream of random numbers. Using one stream never changes another. */
export interface Random {
  /** Uniform integer in [0, 2^32). */
  nextUint32(): number;
  /** Uniform integer in [0, bound); bound is in 1..2^32. */
  below(bound: number): number;
  /** The sub-stream with that name. The same name always returns the same stream, from its start. */
  fork(name: string): Random;
}

/** Returns the CRC-32C of the bytes, like `crc32c`. A world may have a faster implementation for long inputs. */
export type Checksum = (bytes: Uint8Array) => number;

/** The ordered maps of a backend. */
export type Bucket =
  "key" | "meta" | "lease" | "alarm" | "cluster" | "members" | "membersRemoved" | "auth" | "authUsers" | "authRoles";
/** The position in this list identifies the bucket in snapshots between members: append only. */
export const buckets: readonly Bucket[] = [
  "alarm",
  "cluster",
  "key",
  "lease",
  "members",
  "membersRemoved",
  "meta",
  "auth",
  "authUsers",
  "authRoles",
];

/** Called for each entry of a scan in ascending key order. The visitor may keep the bytes. Return false to stop. */
export type Visit = (key: Uint8Array, value: Uint8Array) => boolean;

/** The read methods of a backend. */
export interface BackendReader {
  /** Returns the value of the key; undefined when there is none. The caller may keep the bytes. */
  get(bucket: Bucket, key: Uint8Array): Uint8Array | undefined;
  /** Visits the entries with from ≤ key < to in ascending order; `to` undefined: to the end of the bucket. */
  scan(bucket: Bucket, range: { readonly from: Uint8Array; readonly to: Uint8Array | undefined }, visit: Visit): void;
  /**
   * Like `scan`, but without copying each entry, for long scans. The bytes are valid only until the visitor returns or
   * uses the backend.
   */
  scanLent(
    bucket: Bucket,
    range: { readonly from: Uint8Array; readonly to: Uint8Array | undefined },
    visit: Visit,
  ): void;
}

/** The limit of LMDB with pages of 4,096 bytes. */
export const backendKeyBytesMax = 1_978;

/**
 * Ordered maps of bytes. Reads see every earlier write of this member, committed or not. The world commits all writes
 * so far as one atomic batch, and only between two steps: when it chooses to, or immediately after a `syncBackend`
 * output. After a crash the backend contains the commits up to some point, at least up to the last one reported as
 * durable. A key has 1 to {@link backendKeyBytesMax} bytes.
 *
 * No read returns a damaged record (storage/record-checksum.ts): it throws an error of the world. The world then drops
 * the member with its outputs and uncommitted writes, and runs storage/backend-repair.ts.
 */
export interface Backend extends BackendReader {
  /** Like `get`, but without a copy. The bytes are valid only until the backend is used again. */
  getLent(bucket: Bucket, key: Uint8Array): Uint8Array | undefined;
  put(bucket: Bucket, key: Uint8Array, value: Uint8Array): void;
  /** Ignores absent keys. */
  delete(bucket: Bucket, key: Uint8Array): void;
  /** Returns a view of the present state, including uncommitted writes. Later writes do not change it. */
  openView(): BackendView;
  /**
   * Returns a second, empty backend that receives a snapshot. There is at most one; a new one discards the previous.
   */
  beginInstall(): BackendInstall;
  /** Allocated and used bytes, for the status and the quota. */
  size(): { readonly allocatedBytes: number; readonly usedBytes: number };
}

/** A stable read view. It holds resources until closed. */
export interface BackendView extends BackendReader {
  close(): void;
}

/** A snapshot that is being received. It is not visible in the backend before `finish`. */
export interface BackendInstall {
  put(bucket: Bucket, key: Uint8Array, value: Uint8Array): void;
  /**
   * Replaces the whole content of the backend in one commit. After a crash the backend has either all of the old
   * content or all of the new.
   */
  finish(): void;
  abort(): void;
}
