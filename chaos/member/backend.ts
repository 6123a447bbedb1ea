/*
 * The backend of a real member: LMDB with a write buffer. `commit` writes the buffer to LMDB in one transaction, which
 * is durable when it returns. Until then reads and scans take buffered writes into account. The owner calls `commit`
 * between steps, never inside one, so that a commit never contains half of an applied entry.
 *
 * Each content of the backend has a directory `db-N`; the highest N is the current one. A received snapshot is written
 * to `db-N.part` and takes effect by one rename. After a crash the backend therefore has either the old or the new
 * content, completely. The next start removes the other directories once it has checked the current one.
 */

import { mkdirSync, readdirSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { RootDatabase } from "lmdb";
import {
  assert,
  type Backend,
  type BackendInstall,
  type BackendView,
  type Bucket,
  backendKeyBytesMax,
  buckets,
  bytesOfText,
  textOfBytes,
  type Visit,
} from "../../core/index.ts";
import { Backlog } from "./backend/backlog.ts";
import type { BackendRewrite } from "./backend/defragment.ts";
import { Install } from "./backend/install.ts";
import {
  closeEnvironment,
  createAt,
  discard,
  type Environment,
  lmdbRange,
  openAt,
  pageBytesOf,
  pooledDatabase,
  sizeOf,
} from "./backend/lmdb-environment.ts";
import { copyPending, newPending, type PendingBuckets, plain, scanMerged } from "./backend/write-buffer.ts";
import { freeBytes } from "./disk/disk-reserve.ts";
import { syncDirectory, syncFile } from "./disk/sync.ts";
import { writeToStandardError } from "./log/line-file.ts";
import { BackendError } from "./start-error.ts";

type Bytes = Uint8Array;
type Range = { readonly from: Bytes; readonly to: Bytes | undefined };

const currentName = /^db-([0-9]+)$/;

/**
 * Opens the newest complete content below the directory, or creates an empty one.
 *
 * @returns `created`: whether it was created
 */
export function openBackend(directory: string): { readonly backend: LmdbBackend; readonly created: boolean } {
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  const numbers: number[] = [];
  for (const name of readdirSync(directory)) {
    const match = currentName.exec(name);
    if (match?.[1] !== undefined) numbers.push(Number(match[1]));
  }
  const newest = numbers.length === 0 ? 1 : Math.max(...numbers);
  const environment = (numbers.length === 0 ? createAt : openAt)(join(directory, `db-${newest}`));
  // A killed process may have left its last commit in the page cache only. The log may soon be truncated up to that
  // commit.
  syncFile(join(environment.directory, "data.mdb"));
  syncDirectory(directory);
  return { backend: new LmdbBackend(directory, newest, environment), created: numbers.length === 0 };
}

export class LmdbBackend implements Backend {
  readonly #directory: string;
  #number: number;
  #environment: Environment;
  #pending = newPending();
  #install: Install | undefined;
  #size: { readonly allocatedBytes: number; readonly usedBytes: number } | undefined;
  /** Writes committed since a rewrite began, to be added to its copy. Bounded by the duration of the rewrite. */
  #sinceRewrite: Backlog | undefined;
  /**
   * True from the rename of a new backend until that is durable. If it stays true, the next start may open either one. A
   * commit to the old one would let the log be truncated beyond the end of the new one.
   */
  #isReplacing = false;

  constructor(directory: string, number: number, environment: Environment) {
    this.#directory = directory;
    this.#number = number;
    this.#environment = environment;
  }

  /** The directory of all contents. */
  get directory(): string {
    return this.#directory;
  }

  /** Removes old contents, and new ones that a crash left unfinished. */
  removeStale(): void {
    for (const name of readdirSync(this.#directory)) {
      const stale = name.endsWith(".part") || (currentName.test(name) && name !== `db-${this.#number}`);
      if (stale) rmSync(join(this.#directory, name), { recursive: true });
    }
    syncDirectory(this.#directory);
  }

  /** Number of buffered writes. A key that was written twice counts once. */
  get pendingWrites(): number {
    let count = 0;
    for (const bucket of buckets) count += this.#pending[bucket].size;
    return count;
  }

  get(bucket: Bucket, key: Bytes): Bytes | undefined {
    const write = this.#pendingWrite(bucket, key);
    return write === undefined ? copied(this.#storedLent(bucket, key)) : write.value;
  }

  getLent(bucket: Bucket, key: Bytes): Bytes | undefined {
    const write = this.#pendingWrite(bucket, key);
    return write === undefined ? this.#storedLent(bucket, key) : write.value;
  }

  #pendingWrite(bucket: Bucket, key: Bytes): { readonly value: Bytes | undefined } | undefined {
    const pending = this.#pending[bucket];
    return pending.size > 0 ? pending.get(textOfBytes(key)) : undefined;
  }

  /** LMDB's fast read returns one reused buffer, whose `length` is that of the value. */
  #storedLent(bucket: Bucket, key: Bytes): Bytes | undefined {
    const lent = this.#environment.databases[bucket].getBinaryFast(key);
    return lent === undefined ? undefined : new Uint8Array(lent.buffer, lent.byteOffset, lent.length);
  }

  scan(bucket: Bucket, range: Range, visit: Visit): void {
    scanMerged(this.#environment.databases[bucket].getRange(lmdbRange(range)), this.#pending[bucket], range, visit);
  }

  scanLent(bucket: Bucket, range: Range, visit: Visit): void {
    const stored = pooledDatabase(this.#environment, bucket).getRange(lmdbRange(range));
    scanMerged(stored, this.#pending[bucket], range, visit);
  }

  put(bucket: Bucket, key: Bytes, value: Bytes): void {
    assert(key.length >= 1 && key.length <= backendKeyBytesMax, "a backend key has a valid length", key.length);
    this.#pending[bucket].set(textOfBytes(key), value);
  }

  delete(bucket: Bucket, key: Bytes): void {
    this.#pending[bucket].set(textOfBytes(key), undefined);
  }

  /**
   * Writes the buffer in one durable transaction.
   *
   * @throws if the disk fails
   */
  commit(): void {
    if (this.pendingWrites === 0) return;
    if (this.#isReplacing) throw new BackendError("its replacement failed halfway");
    const { root, databases } = this.#environment;
    try {
      root.transactionSync(() => {
        for (const bucket of buckets) {
          const database = databases[bucket];
          for (const [text, { value }] of this.#pending[bucket].entries()) {
            const key = bytesOfText(text);
            if (value === undefined) database.removeSync(key);
            else database.putSync(key, value);
            this.#sinceRewrite?.push({ bucket, key, value });
          }
        }
      });
    } catch (error) {
      // LMDB prints the error without a line end. The next log line must not continue that line.
      writeToStandardError("\n");
      throw error;
    }
    this.#pending = newPending();
    this.#size = undefined;
  }

  /** Number of open views of the current environment. */
  get openViews(): number {
    return this.#environment.views;
  }

  openView(): BackendView {
    const environment = this.#environment;
    environment.views++;
    return new View(environment, copyPending(this.#pending), () => {
      environment.views--;
      if (environment.replaced && environment.views === 0) discard(environment);
    });
  }

  beginInstall(): BackendInstall {
    return this.#beginInstall();
  }

  /**
   * Starts a compact copy of the whole content. The member continues to work, and new commits go to both. A received
   * snapshot aborts the rewrite, and none can begin while a snapshot is being received.
   *
   * @throws BackendError, also if the copy does not fit on the disk: it would take the space that writes need
   */
  beginRewrite(): BackendRewrite {
    if (this.#install?.isOpen === true) throw new BackendError("the backend is being replaced already");
    this.commit();
    const { usedBytes } = this.size();
    const free = freeBytes(this.#directory);
    if (free < usedBytes) {
      throw new BackendError(
        `the copy needs ${usedBytes} bytes, but only ${free} are free; free some disk space first`,
      );
    }
    const install = this.#beginInstall();
    const view = this.openView();
    const since = new Backlog();
    this.#sinceRewrite = since;
    const checkOpen = (): void => {
      if (!install.isOpen) throw new BackendError("the backend was replaced by a snapshot meanwhile");
    };
    return {
      view,
      append: (bucket, key, value) => {
        checkOpen();
        install.put(bucket, key, value);
      },
      awaitDisk: (unsyncedBytesMax) => install.awaitDisk(unsyncedBytesMax),
      scanCopy: (bucket, range, visit) => {
        checkOpen();
        install.scan(bucket, range, visit);
      },
      catchUp: () => {
        checkOpen();
        view.close();
        install.catchUp(since.takeSlice());
        return since.isEmpty;
      },
      finish: async () => {
        checkOpen();
        this.commit();
        this.#sinceRewrite = undefined;
        install.catchUp(since.takeAll());
        view.close();
        const previous = this.#environment;
        install.finish();
        await previous.removal;
      },
      abort: () => {
        if (this.#sinceRewrite === since) this.#sinceRewrite = undefined;
        view.close();
        install.abort();
      },
    };
  }

  #beginInstall(): Install {
    if (this.#isReplacing) throw new BackendError("an earlier replacement of the backend failed halfway");
    this.#install?.abort();
    this.#sinceRewrite = undefined;
    const number = this.#number + 1;
    const directory = join(this.#directory, `db-${number}.part`);
    rmSync(directory, { recursive: true, force: true });
    const install = new Install(directory, pageBytesOf(this.#environment), (environment) => {
      const finished = join(this.#directory, `db-${number}`);
      this.#isReplacing = true;
      renameSync(directory, finished);
      syncDirectory(this.#directory);
      this.#isReplacing = false;
      const previous = this.#environment;
      this.#environment = { ...environment, directory: finished };
      this.#number = number;
      this.#pending = newPending();
      this.#size = undefined;
      this.#install = undefined;
      previous.replaced = true;
      if (previous.views === 0) discard(previous);
    });
    this.#install = install;
    return install;
  }

  /** Sizes after the last commit: the length of the file, and the part of it that holds data. */
  size(): { readonly allocatedBytes: number; readonly usedBytes: number } {
    this.#size ??= sizeOf(this.#environment);
    return this.#size;
  }

  /** Closes without a commit. Buffered writes are lost, as after a crash. */
  close(): void {
    this.#install?.abort();
    this.#environment.closed = true;
    closeEnvironment(this.#environment);
  }
}

// ---- views ---------------------------------------------------------------------------------------------------

class View implements BackendView {
  readonly #environment: Environment;
  readonly #pending: PendingBuckets;
  readonly #transaction: ReturnType<RootDatabase["useReadTransaction"]>;
  readonly #closed: () => void;
  #open = true;

  constructor(environment: Environment, pending: PendingBuckets, closed: () => void) {
    this.#environment = environment;
    this.#pending = pending;
    this.#transaction = environment.root.useReadTransaction();
    this.#closed = closed;
  }

  get(bucket: Bucket, key: Bytes): Bytes | undefined {
    this.#checkReadable();
    const write = this.#pending[bucket].get(textOfBytes(key));
    if (write !== undefined) return write.value;
    const value = this.#environment.databases[bucket].get(key, { transaction: this.#transaction });
    return value === undefined ? undefined : plain(value);
  }

  scan(bucket: Bucket, range: Range, visit: Visit): void {
    this.#checkReadable();
    const stored = this.#environment.databases[bucket].getRange({
      ...lmdbRange(range),
      transaction: this.#transaction,
    });
    scanMerged(stored, this.#pending[bucket], range, visit);
  }

  scanLent(bucket: Bucket, range: Range, visit: Visit): void {
    this.#checkReadable();
    const transaction = this.#transaction;
    const stored = pooledDatabase(this.#environment, bucket).getRange({ ...lmdbRange(range), transaction });
    scanMerged(stored, this.#pending[bucket], range, visit);
  }

  close(): void {
    if (!this.#open) return;
    this.#open = false;
    // Closing the environment has closed the transaction too.
    if (this.#environment.closed) return;
    this.#transaction.done();
    this.#closed();
  }

  /** A scan in slices may continue after the member has stopped. */
  #checkReadable(): void {
    assert(this.#open, "a closed view must not be read");
    if (this.#environment.closed) throw new BackendError("the backend is closed");
  }
}

/** Small copies come from Node's pool: with one allocation for each of 300,000 values, a garbage collection takes 0.1 s. */
function copied(lent: Bytes | undefined): Bytes | undefined {
  if (lent === undefined) return undefined;
  const copy = plain(Buffer.allocUnsafe(lent.length));
  copy.set(lent);
  return copy;
}
