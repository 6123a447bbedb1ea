/*
 * Defragments the backend: copies its content to a new file without free pages, compares both, and replaces the old
 * file. The member continues to work meanwhile. This is needed because an LMDB file never shrinks.
 */

import { type BackendReader, type BackendView, type Bucket, buckets, crc32c, type Visit } from "../../../core/index.ts";
import { BackendError } from "../start-error.ts";
import { scanInSlices } from "./slices.ts";
import { inSlices } from "./turn-budget.ts";

/** The copying waits for the disk from here on, well before large-file.ts would block the process. */
const unsyncedBytesMax = 32 * 1024 * 1024;

/** A copy in progress. It ends with `finish` or `abort`. Afterwards every method except `abort` throws BackendError. */
export interface BackendRewrite {
  /** The content when the copy began. */
  readonly view: BackendView;
  /** Adds a copy of an entry. The entries of a bucket must be in ascending order, without repetitions. */
  append(bucket: Bucket, key: Uint8Array, value: Uint8Array): void;
  /** Waits until at most so many bytes of the copy are not durable. */
  awaitDisk(unsyncedBytesMax: number): Promise<void>;
  /** Scans the copy. The passed bytes are valid only during the call. */
  scanCopy(
    bucket: Bucket,
    range: { readonly from: Uint8Array; readonly to: Uint8Array | undefined },
    visit: Visit,
  ): void;
  /** Closes the view, and adds a slice of the writes since the start. Returns true when none is left. */
  catchUp(): boolean;
  /**
   * Adds the remaining writes and replaces the backend, atomically and durably, before it returns.
   *
   * @returns resolves when the space of the old file is free, or at once if a view still reads that file
   */
  finish(): Promise<void>;
  abort(): void;
}

/** @throws BackendError if the copy differs from the original, or a snapshot replaced the backend meanwhile */
export async function defragment(backend: { beginRewrite(): BackendRewrite }): Promise<void> {
  const rewrite = backend.beginRewrite();
  try {
    const sums = new Map<Bucket, ReturnType<typeof newSum>>();
    for (const bucket of buckets) {
      const copied = newSum();
      sums.set(bucket, copied);
      const append = (key: Uint8Array, value: Uint8Array): void => {
        copied.add(key, value);
        rewrite.append(bucket, key, value);
      };
      await scanInSlices(rewrite.view, bucket, append, () => rewrite.awaitDisk(unsyncedBytesMax));
    }
    await rewrite.awaitDisk(0);
    for (const [bucket, copied] of sums) {
      const found = newSum();
      const copy: Pick<BackendReader, "scanLent"> = {
        scanLent: (name, range, visit) => rewrite.scanCopy(name, range, visit),
      };
      await scanInSlices(copy, bucket, (key, value) => found.add(key, value));
      if (found.entries !== copied.entries || found.crc !== copied.crc) {
        throw new BackendError(
          `the copy of bucket ${bucket} differs: ${found.entries} of ${copied.entries} entries; the backend was not changed`,
        );
      }
    }
    await inSlices(() => rewrite.catchUp());
    await rewrite.finish();
  } catch (error) {
    rewrite.abort();
    throw error;
  }
}

function newSum() {
  return {
    entries: 0,
    crc: 0,
    add(key: Uint8Array, value: Uint8Array): void {
      this.entries++;
      this.crc = crc32c(value, crc32c(key, this.crc));
    },
  };
}
