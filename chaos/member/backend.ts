/*
 * The backend of a real member: LMDB with a write buffer. `commit` writes the buffer to LMDB in one transaction, which
 * is durable when it returns. Until then reads and scans take buffered writes into account. The owner calls `commit`
 * between steps, never inside one, so that a commit never contains half of an applied entry.
 *
 * Each content of the backend has a directory `db-N`; the highest N is the current one. A received snapshot is written
 * to `db-N.part` and takes effect by one rename. After a crash the backend therefore has either the old or the new
 * content, completely. The next start removes the other directories once it has checked the current one.
 *
 * Each stored record has a checksum (backend/records.ts). A read of a damaged one throws DamagedBackend.
 */

import { mkdirSync, readdirSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { Database } from "lmdb";
import {
  assert,
  type Backend,
  type BackendInstall,
  type BackendView,
  type Bucket,
  backendKeyBytesMax,
  buckets,
  bytesOfText,
  emptyBytes,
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
  movedTo,
  openAt,
  pageBytesOf,
  pooledDatabase,
  sizeOf,
} from "./backend/lmdb-environment.ts";
import { backendFormat, type ReadTransaction, sealedLent } from "./backend/records.ts";
import { contentName, newestContent, retireContent } from "./backend/replace-damaged.ts";
import { copyPending, newPending, type PendingBuckets, plain, scanMerged } from "./backend/write-buffer.ts";
import { freeBytes } from "./disk/disk-reserve.ts";
import { syncDirectory, syncFile } from "./disk/sync.ts";
import { writeToStandardError } from "./log/line-file.ts";
import { BackendError, type DamagedBackend } from "./start-error.ts";

type Bytes = Uint8Array;
type Range = { readonly from: Bytes; readonly to: Bytes | undefined };

/**
 * Opens the newest complete content below the directory, or creates an empty one. It migrates a content
 * without checksums.
 *
 * @returns `created`: whether it was created
 */
export function openBackend(directory: string): { readonly backend: LmdbBackend; readonly created: boolean } {
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  const found = newestContent(directory);
  const newest = Math.max(found, 1);
  const environment = (found === 0 ? createAt : openAt)(join(directory, `db-${newest}`));
  // A killed process may have left its last commit in the page cache only. The log may soon be truncated up to that
  // commit.
  syncFile(join(environment.directory, "data.mdb"));
  syncDirectory(directory);
  const backend = new LmdbBackend(directory, newest, environment);
  if (environment.records.format < backendFormat) addChecksums(backend);
  return { backend, created: found === 0 };
}

/** Installs a copy of the content. A crash before its end leaves the old file as it was. */
function addChecksums(backend: LmdbBackend): void {
  try {
    const install = backend.beginInstall();
    for (const bucket of buckets) {
      backend.scanLent(bucket, { from: emptyBytes, to: undefined }, (key, value) => {
        install.put(bucket, key, value);
        return true;
      });
    }
    install.finish();
  } catch (error) {
    const { usedBytes } = backend.size();
    backend.close();
    if (!(error instanceof BackendError)) throw error;
    throw new BackendError(
      `cannot add checksums to the backend of an earlier release, which needs about ${usedBytes} bytes of free disk space: ${error.message}; the backend was not changed`,
    );
  }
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
  /** After a failed read, the buffer may hold half of an applied entry. */
  #damage: DamagedBackend | undefined;
  /** Called when a read first finds a damaged record, before it throws. */
  onDamage: (damage: DamagedBackend) => void = () => {};

  constructor(directory: string, number: number, environment: Environment) {
    this.#directory = directory;
    this.#number = number;
    this.#environment = this.#watched(environment);
  }

  #watched(environment: Environment): Environment {
    environment.records.onDamage = (damage) => {
      if (this.#damage !== undefined) return;
      this.#damage = damage;
      this.onDamage(damage);
    };
    return environment;
  }

  /** The directory of all contents. */
  get directory(): string {
    return this.#directory;
  }

  /** Removes old contents, and new ones that a crash left unfinished. */
  removeStale(): void {
    for (const name of readdirSync(this.#directory)) {
      const stale = name.endsWith(".part") || (contentName.test(name) && name !== `db-${this.#number}`);
      if (stale) retireContent(join(this.#directory, name));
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
    const { databases, records } = this.#environment;
    const lent = databases[bucket].getBinaryFast(key);
    if (lent !== undefined) return records.open(bucket, key, lent);
    records.checkAbsent({ bucket, database: databases[bucket], key });
    return undefined;
  }

  scan(bucket: Bucket, range: Range, visit: Visit): void {
    const environment = this.#environment;
    scanChecked({ environment, pending: this.#pending }, environment.databases[bucket], bucket, range, visit);
  }

  scanLent(bucket: Bucket, range: Range, visit: Visit): void {
    const environment = this.#environment;
    scanChecked({ environment, pending: this.#pending }, pooledDatabase(environment, bucket), bucket, range, visit);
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
   * @throws if the disk fails, or a read has found damage
   */
  commit(): void {
    if (this.pendingWrites === 0) return;
    if (this.#damage !== undefined) throw this.#damage;
    if (this.#isReplacing) throw new BackendError("its replacement failed halfway");
    const { root, databases } = this.#environment;
    try {
      root.transactionSync(() => {
        for (const bucket of buckets) {
          const database = databases[bucket];
          for (const [text, { value }] of this.#pending[bucket].entries()) {
            const key = bytesOfText(text);
            if (value === undefined) database.removeSync(key);
            else database.putSync(key, sealedLent(bucket, key, value));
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
      this.#environment = this.#watched(movedTo(environment, finished));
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
  readonly #transaction: ReadTransaction;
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
    const { databases, records } = this.#environment;
    const stored = databases[bucket].get(key, { transaction: this.#transaction });
    if (stored !== undefined) return records.open(bucket, key, plain(stored));
    records.checkAbsent({ bucket, database: databases[bucket], key, transaction: this.#transaction });
    return undefined;
  }

  scan(bucket: Bucket, range: Range, visit: Visit): void {
    this.#checkReadable();
    scanChecked(this.#content(), this.#environment.databases[bucket], bucket, range, visit);
  }

  scanLent(bucket: Bucket, range: Range, visit: Visit): void {
    this.#checkReadable();
    scanChecked(this.#content(), pooledDatabase(this.#environment, bucket), bucket, range, visit);
  }

  #content(): Content {
    return { environment: this.#environment, pending: this.#pending, transaction: this.#transaction };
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

/** What a scan reads. Without a transaction it reads the last commit. */
interface Content {
  readonly environment: Environment;
  readonly pending: PendingBuckets;
  readonly transaction?: ReadTransaction;
}

function scanChecked(
  { environment: { records }, pending, transaction }: Content,
  database: Database<Bytes, Bytes>,
  bucket: Bucket,
  range: Range,
  visit: Visit,
): void {
  records.checkStart({ bucket, database, key: range.from, transaction });
  const stored = database.getRange({ start: range.from, ...(transaction && { transaction }) });
  scanMerged(stored, (key, bytes) => records.open(bucket, key, bytes), pending[bucket], range, visit);
}

/** Small copies come from Node's pool: with one allocation for each of 300,000 values, a garbage collection takes 0.1 s. */
function copied(lent: Bytes | undefined): Bytes | undefined {
  if (lent === undefined) return undefined;
  const copy = plain(Buffer.allocUnsafe(lent.length));
  copy.set(lent);
  return copy;
}
