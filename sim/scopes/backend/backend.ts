/*
 * An in-memory model of the Backend port: ordered maps of bytes that can fall back to any commit since the last synced
 * one.
 */
import {
  assert,
  type Backend,
  type BackendInstall,
  type BackendView,
  type Bucket,
  backendKeyBytesMax,
  buckets,
  emptyBytes,
  type Random,
  type Visit,
} from "../../../core/index.ts";
import { DamagedRecords } from "./damaged-records.ts";
import { Lender } from "./lender.ts";
import { type BucketSummary, SortedBucket } from "./sorted-bucket.ts";

const pageBytes = 4_096;

type ScanRange = Parameters<Backend["scan"]>[1];
type Contents = { readonly [Name in Bucket]: SortedBucket };

const emptyContents = (): Contents => ({
  alarm: new SortedBucket(),
  cluster: new SortedBucket(),
  key: new SortedBucket(),
  lease: new SortedBucket(),
  members: new SortedBucket(),
  membersRemoved: new SortedBucket(),
  meta: new SortedBucket(),
  auth: new SortedBucket(),
  authUsers: new SortedBucket(),
  authRoles: new SortedBucket(),
});

function snapshotOf(contents: Contents): Contents {
  const copy: { [Name in Bucket]: SortedBucket } = emptyContents();
  for (const bucket of buckets) copy[bucket] = contents[bucket].snapshot();
  return copy;
}

/** Undoes one write: it holds the previous value of a key, or the whole content before an install. */
type Undo =
  | { readonly bucket: Bucket; readonly key: Uint8Array; readonly before: Uint8Array | undefined }
  | { readonly bucket: undefined; readonly contents: Contents };

export class SimBackend implements Backend {
  #contents: Contents = emptyContents();
  /** How to undo each write since the last durable commit, oldest first. */
  #undo: Undo[] = [];
  /** Length of `#undo` at each commit since the last durable one; ascending. */
  #commits: number[] = [];
  #durableCommits = 0;
  #install: SimInstall | undefined;
  readonly #views = new Set<SimView>();
  #usedBytes = 0;
  #allocatedPages = 4;
  #damaged = new DamagedRecords();
  readonly #lender = new Lender();
  /** Entries of bucket `key` that were read, stored and removed. Views and installations do not count. */
  readonly historyCounts = { read: 0, stored: 0, removed: 0 };

  get(bucket: Bucket, key: Uint8Array): Uint8Array | undefined {
    if (bucket === "key") this.historyCounts.read += 1;
    return this.#damaged.read(bucket, key, this.#contents[bucket].get(key));
  }

  getLent(bucket: Bucket, key: Uint8Array): Uint8Array | undefined {
    return this.#lender.lend(this.get(bucket, key));
  }

  scan(bucket: Bucket, range: ScanRange, visit: Visit): void {
    const checking = this.#damaged.checking(bucket, visit);
    this.#contents[bucket].scan(range.from, range.to, (key, value) => {
      if (bucket === "key") this.historyCounts.read += 1;
      return checking(key, value);
    });
  }

  scanLent(bucket: Bucket, range: ScanRange, visit: Visit): void {
    this.scan(bucket, range, this.#lender.lendTo(visit));
  }

  put(bucket: Bucket, key: Uint8Array, value: Uint8Array): void {
    assert(key.length >= 1 && key.length <= backendKeyBytesMax, "a backend key has a valid length", key.length);
    if (bucket === "key") this.historyCounts.stored += 1;
    this.#undo.push({ bucket, key, before: this.#set(bucket, key, value) });
  }

  delete(bucket: Bucket, key: Uint8Array): void {
    if (bucket === "key") this.historyCounts.removed += 1;
    const before = this.#set(bucket, key, undefined);
    if (before !== undefined) this.#undo.push({ bucket, key, before });
  }

  openView(): BackendView {
    const view: SimView = new SimView(snapshotOf(this.#contents), this.#damaged, () => this.#views.delete(view));
    this.#views.add(view);
    return view;
  }

  beginInstall(): BackendInstall {
    this.#install?.abort();
    this.#install = new SimInstall((contents) => {
      this.#undo.push({ bucket: undefined, contents: this.#contents });
      this.#replace(contents);
      this.commit();
    });
    return this.#install;
  }

  size(): { readonly allocatedBytes: number; readonly usedBytes: number } {
    const usedBytes = 4 * pageBytes + this.#usedBytes;
    this.#allocatedPages = Math.max(this.#allocatedPages, Math.ceil(usedBytes / pageBytes));
    return { allocatedBytes: this.#allocatedPages * pageBytes, usedBytes };
  }

  /** Shrinks the file to its content. */
  defragment(): void {
    this.#allocatedPages = 0;
  }

  // ---- the world's side ---------------------------------------------------------------------------------------

  /**
   * Commits everything written so far as one atomic batch, unless there is nothing new.
   *
   * @returns number of the last commit, counted from 1 across processes
   */
  commit(): number {
    const length = this.#undo.length;
    if (length > (this.#commits.at(-1) ?? 0)) this.#commits.push(length);
    return this.lastCommit;
  }

  summaryOf(bucket: Bucket): BucketSummary {
    return this.#contents[bucket].summarize();
  }

  /** The views and installations that the current process has not ended. A real backend cannot free their space. */
  get openHandles(): number {
    return this.#views.size + Number(this.#install?.isOpen === true);
  }

  get lastCommit(): number {
    return this.#durableCommits + this.#commits.length;
  }

  /** Runs code of the member, whose reads meet the damaged records. */
  readByMember<Result>(body: () => Result): Result {
    this.#damaged.isVisible = true;
    try {
      return body();
    } finally {
      this.#damaged.isVisible = false;
    }
  }

  /**
   * Flips a bit in the stored form of a record, in bucket `key` with a probability of at least one half.
   *
   * @returns which record; undefined when there is none
   */
  damageRecord(random: Random): string | undefined {
    const filled = buckets.filter((name) => this.#contents[name].usedBytes > 0);
    const name = filled.includes("key") && random.below(2) === 0 ? "key" : filled[random.below(filled.length || 1)];
    if (name === undefined) return undefined;
    const records: (readonly [Uint8Array, Uint8Array])[] = [];
    this.#contents[name].scan(emptyBytes, undefined, (key, value) => records.push([key, value]) > 0);
    const number = random.below(records.length);
    const [key, value] = records[number] as (typeof records)[number];
    this.#contents[name].set(key, this.#damaged.flip(name, key, value, random));
    return `record ${number + 1} of ${records.length} in bucket ${name}`;
  }

  /**
   * Flips the lowest bit in the last byte of one value in bucket `key`. Its checksum matches the new value. Only the older half is considered,
   * because a crash may undo new values and the member would then write them again.
   *
   * @returns which value was changed; undefined when there is none
   */
  flipValue(randomValue: number): string | undefined {
    const bucket = this.#contents.key;
    const filled: Uint8Array[] = [];
    bucket.scan(new Uint8Array(1), undefined, (key, value) => {
      if (value.length > 0) filled.push(key);
      return true;
    });
    const number = randomValue % Math.max(1, filled.length >> 1);
    const key = filled[number];
    const value = key === undefined ? undefined : bucket.get(key);
    if (key === undefined || value === undefined) return undefined;
    const flipped = value.slice();
    flipped[flipped.length - 1] = (flipped[flipped.length - 1] ?? 0) ^ 1;
    bucket.set(key, flipped);
    return `stored entry ${number + 1} of ${filled.length}`;
  }

  /** Number of commits that a power loss can still undo. */
  get unsyncedCommits(): number {
    return this.#commits.length;
  }

  /** Marks the commits up to this number as durable; an old number has no effect. */
  synced(commit: number): void {
    const commits = Math.min(commit - this.#durableCommits, this.#commits.length);
    if (commits <= 0) return;
    this.#durableCommits += commits;
    const length = this.#commits[commits - 1] as number;
    if (length === this.#undo.length) this.#undo = [];
    else this.#undo.splice(0, length);
    this.#commits = this.#commits.slice(commits).map((position) => position - length);
  }

  /**
   * Ends the process: writes after the last commit are lost.
   *
   * @param commitsKept how many of the commits that are not durable survive
   */
  crash(commitsKept = this.#commits.length): void {
    this.#fallBackTo(Math.min(commitsKept, this.#commits.length));
  }

  /**
   * Keeps the durable commits and a random number of those after them.
   *
   * @returns how many commits are lost
   */
  losePower(random: Random): number {
    const total = this.#commits.length;
    const kept = random.below(total + 1);
    this.#fallBackTo(kept);
    return total - kept;
  }

  /**
   * Returns a second backend with the committed content of this one, all of it durable.
   *
   * @param unsynced number of unsynced commits to include
   */
  copy(unsynced = this.#commits.length): SimBackend {
    const copy = new SimBackend();
    copy.#replace(snapshotOf(this.#contents));
    copy.#damaged = new DamagedRecords(this.#damaged);
    copy.#undo = [...this.#undo];
    copy.#commits = [...this.#commits];
    copy.#allocatedPages = this.#allocatedPages;
    copy.#fallBackTo(unsynced);
    copy.synced(copy.lastCommit);
    return copy;
  }

  /** Updates the total size with each write, because members ask for it at every tick. */
  #set(name: Bucket, key: Uint8Array, value: Uint8Array | undefined): Uint8Array | undefined {
    const bucket = this.#contents[name];
    const usedBytes = bucket.usedBytes;
    const before = bucket.set(key, value);
    this.#usedBytes += bucket.usedBytes - usedBytes;
    return before;
  }

  #replace(contents: Contents): void {
    this.#contents = contents;
    this.#usedBytes = 0;
    for (const bucket of buckets) this.#usedBytes += contents[bucket].usedBytes;
  }

  #fallBackTo(commits: number): void {
    this.#install?.abort();
    this.#install = undefined;
    this.#views.clear();
    const length = commits === 0 ? 0 : (this.#commits[commits - 1] as number);
    for (let position = this.#undo.length - 1; position >= length; position--) {
      const undo = this.#undo[position] as Undo;
      if (undo.bucket === undefined) this.#replace(undo.contents);
      else this.#set(undo.bucket, undo.key, undo.before);
    }
    this.#undo.length = length;
    this.#commits.length = commits;
  }
}

class SimView implements BackendView {
  readonly #lender = new Lender();
  #contents: Contents | undefined;
  readonly #closed: () => void;
  readonly #damaged: DamagedRecords;

  constructor(contents: Contents, damaged: DamagedRecords, closed: () => void) {
    this.#damaged = damaged;
    this.#contents = contents;
    this.#closed = closed;
  }

  get(bucket: Bucket, key: Uint8Array): Uint8Array | undefined {
    assert(this.#contents !== undefined, "a closed view is not read");
    return this.#damaged.read(bucket, key, this.#contents[bucket].get(key));
  }

  scan(bucket: Bucket, range: ScanRange, visit: Visit): void {
    assert(this.#contents !== undefined, "a closed view is not read");
    this.#contents[bucket].scan(range.from, range.to, this.#damaged.checking(bucket, visit));
  }

  scanLent(bucket: Bucket, range: ScanRange, visit: Visit): void {
    this.scan(bucket, range, this.#lender.lendTo(visit));
  }

  close(): void {
    this.#closed();
    this.#contents = undefined;
  }
}

class SimInstall implements BackendInstall {
  #contents: Contents | undefined = emptyContents();
  readonly #finished: (contents: Contents) => void;

  constructor(finished: (contents: Contents) => void) {
    this.#finished = finished;
  }

  get isOpen(): boolean {
    return this.#contents !== undefined;
  }

  put(bucket: Bucket, key: Uint8Array, value: Uint8Array): void {
    assert(this.#contents !== undefined, "an ended install receives nothing");
    assert(key.length >= 1 && key.length <= backendKeyBytesMax, "a backend key has a valid length", key.length);
    this.#contents[bucket].set(key, value);
  }

  finish(): void {
    assert(this.#contents !== undefined, "an install is finished once");
    const contents = this.#contents;
    this.#contents = undefined;
    this.#finished(contents);
  }

  abort(): void {
    this.#contents = undefined;
  }
}
