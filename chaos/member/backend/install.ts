/*
 * Writes a new content of the backend to a directory of its own: a received snapshot, a restored one, or the copy of a
 * defragmentation. While the keys of each bucket ascend, lmdb-writer.ts writes the file directly. LMDB opens the file at
 * the first other write or read, and continues with transactions.
 */
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { assert, type BackendInstall, type Bucket, buckets, type Visit } from "../../../core/index.ts";
import { messageOf } from "../../../core/text.ts";
import { LargeFile } from "../disk/large-file.ts";
import { syncDirectory } from "../disk/sync.ts";
import { BackendError } from "../start-error.ts";
import { discard, type Environment, lmdbRange, openUnchecked, pooledDatabase } from "./lmdb-environment.ts";
import { LmdbWriter } from "./lmdb-writer.ts";
import { formatEntry, sealedLent } from "./records.ts";
import { removeContent, reportFailedRemoval } from "./removal.ts";

type Bytes = Uint8Array;

/** The value undefined is a deletion. */
export interface Write {
  readonly bucket: Bucket;
  readonly key: Bytes;
  readonly value: Bytes | undefined;
}

/** Each commit blocks the process: this much takes about 20 ms of CPU time. */
export const bytesPerCommit = 1024 * 1024;
/** A small entry costs as much as so many bytes. */
const entryOverheadBytes = 128;

/** The work of a write, in bytes. */
export const costOf = ({ key, value }: Write): number => key.length + (value?.length ?? 0) + entryOverheadBytes;

export class Install implements BackendInstall {
  readonly #directory: string;
  readonly #finished: (environment: Environment) => void;
  readonly #file: LargeFile;
  readonly #writer: LmdbWriter<Bucket>;
  /** Undefined while the file is written directly. */
  #environment: Environment | undefined;
  /** Writes for the next transaction. */
  #writes: Write[] = [];
  #bytes = 0;
  #open = true;

  /**
   * @param directory must not exist
   * @param finished receives the complete and durable content
   */
  constructor(directory: string, pageBytes: number, finished: (environment: Environment) => void) {
    this.#directory = directory;
    this.#finished = finished;
    try {
      mkdirSync(directory, { mode: 0o700 });
      this.#file = new LargeFile(join(directory, "data.mdb"));
    } catch (error) {
      throw this.#failure(error);
    }
    this.#writer = new LmdbWriter(this.#file, buckets, pageBytes);
  }

  get isOpen(): boolean {
    return this.#open;
  }

  /** Copies the bytes. */
  put(bucket: Bucket, key: Bytes, value: Bytes): void {
    assert(this.#open, "an ended install takes no more entries");
    try {
      if (this.#environment === undefined && this.#writer.append(bucket, key, sealedLent(bucket, key, value))) return;
    } catch (error) {
      throw this.#failure(error);
    }
    this.#add({ bucket, key: new Uint8Array(key), value: new Uint8Array(value) });
  }

  /** Commits the writes in one transaction. */
  catchUp(writes: readonly Write[]): void {
    assert(this.#open, "an ended install takes no more entries");
    this.#writes = this.#writes.concat(writes);
    this.#flush();
  }

  /** Waits until the disk lacks at most so many bytes of the directly written file. */
  async awaitDisk(unsyncedBytesMax: number): Promise<void> {
    try {
      await this.#file.awaitDisk(unsyncedBytesMax);
    } catch (error) {
      throw this.#failure(error);
    }
  }

  scan(bucket: Bucket, range: { readonly from: Bytes; readonly to: Bytes | undefined }, visit: Visit): void {
    const environment = this.#flush();
    for (const { key, value } of pooledDatabase(environment, bucket).getRange(lmdbRange(range))) {
      if (!visit(key, environment.records.open(bucket, key, value))) return;
    }
  }

  finish(): void {
    assert(this.#open, "an install ends once");
    const environment = this.#flush();
    this.#open = false;
    this.#finished(environment);
  }

  abort(): void {
    if (!this.#open) return;
    this.#open = false;
    this.#file.close();
    if (this.#environment === undefined) removeContent(this.#directory).catch(reportFailedRemoval);
    else discard(this.#environment);
  }

  #add(write: Write): void {
    assert(this.#open, "an ended install takes no more entries");
    // Otherwise a later write of the same key could be appended to the file, and be overwritten by this one.
    if (this.#environment === undefined) this.#flush();
    this.#writes.push(write);
    this.#bytes += costOf(write);
    if (this.#bytes >= bytesPerCommit) this.#flush();
  }

  /** Makes all writes so far durable, and readable through the result. */
  #flush(): Environment {
    const writes = this.#writes;
    this.#writes = [];
    this.#bytes = 0;
    try {
      this.#environment ??= this.#endDirectWrites();
      const { root, databases } = this.#environment;
      if (writes.length === 0) return this.#environment;
      root.transactionSync(() => {
        for (const { bucket, key, value } of writes) {
          if (value === undefined) databases[bucket].removeSync(key);
          else databases[bucket].putSync(key, sealedLent(bucket, key, value));
        }
      });
      return this.#environment;
    } catch (error) {
      throw this.#failure(error);
    }
  }

  #endDirectWrites(): Environment {
    this.#writer.finish(formatEntry);
    this.#file.finish();
    syncDirectory(this.#directory);
    return openUnchecked(this.#directory);
  }

  #failure(error: unknown): BackendError {
    return new BackendError(`a copy of the backend could not be written to ${this.#directory}: ${messageOf(error)}`, {
      cause: error,
    });
  }
}
