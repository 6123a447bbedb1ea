/*
 * The key space and its history: writes at the next revision, reads at any revision that is not compacted. The backend
 * stores each value under its revision. Memory holds the revisions of each key.
 *
 * One replicated request consists of any mix of put, delete and read, then `finish`. Its changes share the main
 * revision currentRevision + 1, are numbered from 0, and are visible to its own later reads. A request without changes
 * does not create a revision. Only the state machine calls the writing methods, while it applies an entry. A request
 * may take several steps; other readers do not see its changes before `finish` (unfinished.ts).
 *
 * Source: etcd v3 API, revision model, KV.Range, KV.Compact.
 */

import { assert } from "../assert.ts";
import { ByteSlab } from "../bytes/byte-slab.ts";
import { bytesOfText, emptyBytes, textOfBytes } from "../bytes/bytes.ts";
import type { MemberConfig } from "../config.ts";
import { reached } from "../coverage/reached.ts";
import type { RefusalName } from "../errors.ts";
import { type LeaseId, noLease, type Revision, revisionOf } from "../ids.ts";
import type { LargeMap } from "../large-map.ts";
import type { Backend } from "../ports.ts";
import type { KeyRange, KeyValue, RangeAnswer, RangeRequest } from "../request.ts";
import { costOf, finish, keysPerUnit, type Sliced } from "../sliced.ts";
import type { BackgroundWork } from "../step-budget.ts";
import { unlimitedRoom } from "./answer-memory.ts";
import type { Change, History, HistorySource } from "./change.ts";
import { Compaction, type Hold } from "./compaction.ts";
import { type CompactionHash, type HashedState, hashOfHistory, hashOfNothing, RunningHash } from "./hash.ts";
import { changeLocations } from "./key-history.ts";
import { KeyIndex } from "./key-index.ts";
import { decodeKeyValue, encodeKeyValue, encodeTombstone } from "./key-value.ts";
import { RangeReader } from "./range-reader.ts";
import { newestRevision, restoreKeys } from "./restore.ts";
import { encodeRevision, isTombstone, mainRevisionOf, subRevisionOf } from "./revision.ts";
import { StoredValues } from "./stored-values.ts";
import { isSingleKey, type KeyInterval, TreeIndex } from "./tree-index.ts";
import { markFinished, markUnfinished, removeUnfinished } from "./unfinished.ts";

const noChanges: readonly Change[] = [];
const firstRevision = 1;
/** Most changes in one part of history. Revisions are complete, so the last one may exceed this. */
const historyChangesMax = 1_000;
/** Each piece starts a new scan of the backend, which costs as much as reading a few entries. */
const entriesPerPieceMax = 256;

export interface StoredHash {
  /** Unsigned CRC-32C. */
  readonly hash: number;
  /** −1 when never compacted. */
  readonly compactRevision: number;
  readonly hashRevision: number;
}

export class Store implements HistorySource {
  readonly #backend: Backend;
  readonly #thresholdMax: number;
  readonly #index: TreeIndex;
  readonly #slab = new ByteSlab();
  readonly #running = new RunningHash();
  readonly #values: StoredValues;
  readonly #ranges: RangeReader;
  /** Number of keys with a live value. */
  #liveKeys = 0;
  readonly #compaction: Compaction;
  #reloads = 0;
  #isLoading = false;
  /** Entries that one piece of a hash reads. */
  readonly #entriesPerPiece: number;
  /** Changes of the current request. */
  #changes: Change[] = [];
  /** What `finish` has to do for the current request. */
  #liveKeysAdded = 0;
  #resetsHash = false;
  #isMarked = false;
  #current: Revision = revisionOf(firstRevision);
  /** −1 when never compacted. The first compaction may have revision 0, which differs from −1. */
  #compacted = -1;

  /** Empty until {@link reload}. */
  constructor(
    backend: Backend,
    config: Pick<
      MemberConfig,
      "compactionEntriesPerTickMax" | "compactHashCheckMs" | "readEntriesPerStepMax" | "thresholdMax"
    >,
  ) {
    this.#backend = backend;
    this.#thresholdMax = config.thresholdMax;
    this.#index = new TreeIndex(config.thresholdMax);
    this.#values = new StoredValues(backend, config.thresholdMax);
    this.#ranges = new RangeReader(this.#index, this.#values, config.thresholdMax);
    this.#entriesPerPiece = Math.min(entriesPerPieceMax, config.readEntriesPerStepMax);
    this.#compaction = new Compaction(backend, this.#index, {
      hashing: config.compactHashCheckMs > 0,
      entriesPerStepMax: config.compactionEntriesPerTickMax,
    });
  }

  /** Like {@link load}, but does all the work now. */
  reload(): void {
    finish(this.load(Number.POSITIVE_INFINITY));
  }

  /**
   * Replaces the state by that of the backend. Only its revisions may be used before the work is complete.
   *
   * @returns the lease of each live key that has one, by key text (see textOfBytes); in no particular order
   */
  *load(costPerPiece: number): Sliced<LargeMap<string, LeaseId>> {
    this.#reloads += 1;
    this.#isLoading = true;
    this.#index.clear();
    this.#values.clear();
    this.#running.reset();
    assert(this.#changes.length === 0, "the store is replaced between requests");
    removeUnfinished(this.#backend);
    this.#compacted = this.#compaction.reload();
    this.#current = revisionOf(Math.max(firstRevision, newestRevision(this.#backend), this.#compacted));
    const { liveKeys, leases } = yield* restoreKeys(this.#backend, this.#index, {
      costPerPiece,
      thresholdMax: this.#thresholdMax,
    });
    this.#liveKeys = liveKeys;
    this.#isLoading = false;
    return leases;
  }

  // ---- reading -----------------------------------------------------------------------------------------------

  get currentRevision(): Revision {
    return this.#current;
  }

  get compactRevision(): Revision {
    return revisionOf(Math.max(0, this.#compacted));
  }

  /** Like {@link compactRevision}, but −1 when never compacted. */
  get compactedTo(): number {
    return this.#compacted;
  }

  /** Revision seen by a read inside the current request: currentRevision, or one more after its first change. */
  get readRevision(): Revision {
    return this.#changes.length === 0 ? this.#current : revisionOf(this.#current + 1);
  }

  /** Number of keys in memory, live or not. */
  get keyCount(): number {
    return this.#index.size;
  }

  /** Number of keys that are not deleted. */
  get liveKeyCount(): number {
    return this.#liveKeys;
  }

  /** Latest value of the key, including changes of the current request; undefined when absent. */
  get(key: Uint8Array): KeyValue | undefined {
    const found = this.#index.get(textOfBytes(key));
    return found?.isLive ? this.#values.read(found, found.newest) : undefined;
  }

  /** Like {@link get}, but with an empty value. */
  getWithoutValue(key: Uint8Array): KeyValue | undefined {
    const found = this.#index.get(textOfBytes(key));
    return found?.isLive ? this.#values.excerpt(this.#values.lend(found, found.newest), 0) : undefined;
  }

  has(key: Uint8Array): boolean {
    return this.#index.get(textOfBytes(key))?.isLive ?? false;
  }

  /** Returns why a read at that revision is refused; undefined when it is allowed. ≤ 0: the current revision. */
  refusalAt(revision: number): RefusalName | undefined {
    assert(!this.#isLoading, "keys are read after their load");
    if (revision > this.#current) return "futureRevision";
    reached("mvcc/read-of-compacted-revision", revision > 0 && revision < this.#compacted);
    reached("mvcc/read-at-compact-revision", revision > 0 && revision === this.#compacted);
    return revision > 0 && revision < this.#compacted ? "compacted" : undefined;
  }

  /**
   * The same check for a range inside a transaction. As in etcd, it refuses a negative revision once anything was
   * compacted.
   */
  refusalInTxn(revision: number): RefusalName | undefined {
    if (revision < 0 && this.#compacted >= 0) return "compacted";
    return this.refusalAt(revision);
  }

  /** Reads one range at its revision, or at the current one if it names none. */
  range(
    request: RangeRequest,
  ): { readonly ok: true; readonly answer: RangeAnswer } | { readonly ok: false; readonly refusal: RefusalName } {
    const refusal = this.refusalAt(request.revision);
    if (refusal !== undefined) return { ok: false, refusal };
    const at = request.revision > 0 ? request.revision : this.#current;
    const answer = isSingleKey(request) ? this.#ranges.rangeOfKey(request, at) : finish(this.rangeAt(request, at));
    return { ok: true, answer };
  }

  /**
   * Reads one range at a revision that is not refused, whatever revision the request names. Writes may be applied
   * between two pieces; {@link hold} the revision until the last one. The answer is incomplete if the room closes.
   */
  rangeAt(request: RangeRequest, at: number, room = unlimitedRoom): Sliced<RangeAnswer> {
    return this.#ranges.rangeAt(request, at, room);
  }

  /**
   * Visits the live key-values of the range at a revision, like {@link rangeAt}, until the visitor returns false. Their
   * bytes are valid only during the visit.
   */
  *forEachAt(range: KeyRange, at: number, visit: (keyValue: KeyValue) => boolean): Sliced<void> {
    const scan = this.#index.scanRange(range);
    for (let key = scan.next(); key !== undefined; key = scan.next()) {
      if (!key.isLiveAt(at)) {
        yield 1 / keysPerUnit;
        continue;
      }
      const keyValue = this.#values.lend(key, key.findAt(at));
      if (!visit(keyValue)) return;
      yield costOf(1, keyValue.key.length + keyValue.value.length);
    }
  }

  /**
   * Keeps the entries that a read at this revision or a later one needs, until {@link release}. A compaction at a later
   * revision refuses new reads at once, but waits before it removes entries.
   */
  hold(revision: number): Hold {
    // A transaction may name a revision that is refused. Such holds, one after another, would stop a compaction for good.
    const hold = { revision: Math.max(revision, this.#compacted), reloads: this.#reloads };
    this.#compaction.holds.add(hold);
    return hold;
  }

  release(hold: Hold): void {
    this.#compaction.holds.delete(hold);
  }

  /** False after the whole store was replaced. A read that began before must begin again. */
  isCurrent(hold: Hold): boolean {
    return hold.reloads === this.#reloads;
  }

  valueAt(key: Uint8Array, revision: Revision): KeyValue | undefined {
    reached("watch/previous-value-compacted", revision < this.#compacted);
    if (revision < this.#compacted) return undefined;
    const found = this.#index.get(textOfBytes(key));
    const position = found?.findAt(revision) ?? -1;
    if (found === undefined || position < 0 || found.isTombstoneAt(position)) return undefined;
    return this.#values.read(found, position);
  }

  changesFrom(
    from: Revision,
    revisionsMax: number,
    bytesMax = Number.POSITIVE_INFINITY,
    revisionChangesMax = Number.POSITIVE_INFINITY,
  ): History {
    this.#checkHistoryFrom(from);
    const changes: Change[] = [];
    let revisions = 0;
    let bytes = 0;
    let main = -1;
    let next = this.#current + 1;
    let seen = 0;
    let before = { seen, changes: 0 };
    const seenMax = Math.min(historyChangesMax, this.#thresholdMax);
    this.#backend.scan("key", { from: encodeRevision(from, 0, false), to: undefined }, (key, value) => {
      const keyMain = mainRevisionOf(key);
      if (keyMain !== main) {
        if (keyMain > this.#current || revisions === revisionsMax || bytes >= bytesMax || seen >= seenMax) {
          next = keyMain;
          return false;
        }
        revisions += 1;
        main = keyMain;
        before = { seen, changes: changes.length };
      } else if (seen - before.seen >= revisionChangesMax) {
        changes.length = before.changes;
        next = main;
        return false;
      }
      seen += 1;
      bytes += value.length;
      const change = changeOf(key, value);
      if (keyMain > this.#compacted || this.#isKept(change)) changes.push(change);
      return true;
    });
    return { changes, next: revisionOf(next) };
  }

  *changesAt(revision: Revision): Generator<Change, void> {
    const to = encodeRevision(revision + 1, 0, false);
    for (let subRevision = 0; revision >= this.#compacted;) {
      const piece: Change[] = [];
      this.#backend.scanLent("key", { from: encodeRevision(revision, subRevision, false), to }, (key, value) => {
        const copy = this.#slab.take(value.length);
        copy.set(value);
        piece.push(changeOf(key, copy));
        return piece.length < this.#entriesPerPiece;
      });
      if (piece.length === 0) return;
      for (const change of piece) {
        subRevision = change.subRevision + 1;
        if (revision > this.#compacted || this.#isKept(change)) yield change;
      }
    }
  }

  changesOf(keys: KeyInterval, from: Revision, revisionsMax: number, bytesMax: number): History | undefined {
    this.#checkHistoryFrom(from);
    const found = changeLocations(this.#index, keys, { from, thresholdMax: this.#thresholdMax });
    if (found === undefined) return undefined;
    const changes: Change[] = [];
    let revisions = 0;
    let bytes = 0;
    let last = -1;
    for (const { main, sub, isTombstone: deletes } of found.locations) {
      if (main !== last) {
        if (main > this.#current || revisions === revisionsMax || bytes >= bytesMax) {
          return { changes, next: revisionOf(main) };
        }
        revisions += 1;
        last = main;
      }
      const location = encodeRevision(main, sub, deletes);
      const value = this.#backend.get("key", location);
      assert(value !== undefined, "every change the index knows lies in the backend", main);
      bytes += value.length;
      const change = changeOf(location, value);
      if (main > this.#compacted || this.#isKept(change)) changes.push(change);
    }
    return { changes, next: revisionOf(found.end ?? this.#current + 1) };
  }

  #checkHistoryFrom(from: Revision): void {
    assert(!this.#isLoading, "history is read after its load");
    assert(from >= this.#compacted, "history is read from the compact revision on", from, this.#compacted);
    assert(from <= this.#current + 1, "history is read up to the next revision", from, this.#current);
  }

  /** CRC-32C of the history up to that revision; 0: the current one. Reads every stored revision. */
  hashKv(
    revision: number,
  ): ({ readonly ok: true } & StoredHash) | { readonly ok: false; readonly refusal: RefusalName } {
    const refusal = this.refusalAt(revision);
    return refusal === undefined ? { ok: true, ...finish(this.hashAt(revision)) } : { ok: false, refusal };
  }

  /**
   * Like {@link hashKv} for a revision that is not refused. Writes may be applied between two pieces; {@link hold} the
   * compact revision until the last one.
   */
  *hashAt(revision: number): Sliced<StoredHash> {
    reached("maintenance/hash-during-compaction", this.#compaction.isPending);
    const compactRevision = this.#compacted;
    // Revisions below 1 have no entries, so this is the hash of nothing, not of the current state.
    if (revision < 0) return { hash: hashOfNothing, compactRevision, hashRevision: revision };
    const hashRevision = revision > 0 ? revision : this.#current;
    const hash = yield* hashOfHistory(this.#hashedState(hashRevision));
    return { hash, compactRevision, hashRevision };
  }

  /**
   * Like {@link hashKv} for the current revision, but reads only what was added since the last call; see {@link
   * RunningHash}.
   */
  runningHash(): StoredHash {
    const hash = this.#running.of(this.#hashedState(this.#current), this.#liveKeys > 0);
    return { hash, compactRevision: this.#compacted, hashRevision: this.#current };
  }

  #hashedState(revision: number): HashedState {
    const [backend, index, entriesPerPiece] = [this.#backend, this.#index, this.#entriesPerPiece];
    return { backend, index, compactRevision: this.#compacted, revision, entriesPerPiece };
  }

  // ---- writing: only while an entry is applied -------------------------------------------------------------------

  put(key: Uint8Array, value: Uint8Array, lease: LeaseId): void {
    const text = textOfBytes(key);
    let found = this.#index.get(text);
    if (found === undefined) {
      found = new KeyIndex(text);
      this.#index.add(found);
    }
    if (found.isLive) this.#resetHashBefore(found);
    else this.#liveKeysAdded += 1;
    const main = this.#current + 1;
    const subRevision = this.#changes.length;
    found.put(main, subRevision);
    const keyValue: KeyValue = {
      key,
      createRevision: revisionOf(found.createRevision),
      modRevision: revisionOf(main),
      version: found.version,
      value,
      lease,
    };
    this.#backend.put("key", encodeRevision(main, subRevision, false), encodeKeyValue(keyValue, this.#slab));
    this.#changes.push({ type: "put", keyValue, subRevision });
  }

  /**
   * Deletes the live keys of the range in ascending order.
   *
   * @param onDeleted receives each deleted key as a text
   * @returns the number of deleted keys
   */
  *deleteRange(range: KeyRange, onDeleted: (text: string) => void): Sliced<number> {
    let deleted = 0;
    const scan = this.#index.scanRange(range);
    for (let key = scan.next(); key !== undefined; key = scan.next()) {
      if (!key.isLive) {
        yield 1 / keysPerUnit;
        continue;
      }
      this.#deleteLive(key);
      onDeleted(key.text);
      deleted += 1;
      yield costOf(1, key.text.length);
    }
    return deleted;
  }

  /** Deletes one key, given as a text. Returns false when it is absent. */
  deleteKey(text: string): boolean {
    const key = this.#index.get(text);
    if (!key?.isLive) return false;
    this.#deleteLive(key);
    return true;
  }

  /** The current request continues in a later step, so the world may commit the changes made so far. */
  suspend(): void {
    if (this.#isMarked || this.#changes.length === 0) return;
    reached("mvcc/write-took-several-steps");
    this.#isMarked = true;
    markUnfinished(this.#backend, this.#current + 1);
  }

  /** Ends the current request. Returns its changes, which share one revision; empty when it changed nothing. */
  finish(): readonly Change[] {
    if (this.#changes.length === 0) return noChanges;
    const changes = this.#changes;
    this.#changes = [];
    this.#current = revisionOf(this.#current + 1);
    this.#liveKeys += this.#liveKeysAdded;
    this.#liveKeysAdded = 0;
    if (this.#resetsHash) this.#running.reset();
    this.#resetsHash = false;
    if (this.#isMarked) markFinished(this.#backend);
    this.#isMarked = false;
    return changes;
  }

  // ---- compaction ----------------------------------------------------------------------------------------------

  /** Refuses reads below the revision from now on. {@link compaction} removes the entries later. */
  compact(revision: number): RefusalName | undefined {
    if (revision <= this.#compacted) return "compacted";
    if (revision > this.#current) return "futureRevision";
    this.#compacted = revision;
    this.#running.reset();
    this.#compaction.start(revision);
    return undefined;
  }

  /** Highest revision up to which this member's backend has removed old entries; −1 when never. */
  get compactedPhysically(): number {
    return this.#compaction.finishedRevision;
  }

  /** Number of compaction steps and removed entries in this incarnation, and whether a compaction is in progress. */
  get compactionCounts(): { readonly pieces: number; readonly entries: number; readonly isPending: boolean } {
    const { counts, isPending } = this.#compaction;
    return { pieces: counts.pieces, entries: counts.entries, isPending };
  }

  /** Hashes of what the latest compactions kept, oldest first. Empty unless members compare them. */
  get compactionHashes(): readonly CompactionHash[] {
    return this.#compaction.recentHashes;
  }

  /** Removes the entries below the compact revision. */
  get compaction(): BackgroundWork {
    return this.#compaction;
  }

  // ---- helpers -------------------------------------------------------------------------------------------------

  #deleteLive(key: KeyIndex): void {
    this.#resetHashBefore(key);
    this.#liveKeysAdded -= 1;
    const main = this.#current + 1;
    const subRevision = this.#changes.length;
    key.tombstone(main, subRevision);
    const keyBytes = bytesOfText(key.text);
    this.#backend.put("key", encodeRevision(main, subRevision, true), encodeTombstone(keyBytes));
    this.#changes.push(deletion(keyBytes, main, subRevision));
  }

  /**
   * Resets the running hash when a live value at or below the compact revision is replaced: such a value no longer
   * counts.
   */
  #resetHashBefore(key: KeyIndex): void {
    if (key.mainAt(key.newest) <= this.#compacted) this.#resetsHash = true;
  }

  /**
   * Whether a change at the compact revision is visible. It is visible only if compaction keeps it, even before the
   * compaction has run. Otherwise a key that was put and deleted in that revision would show two changes before the
   * compaction and one after it.
   */
  #isKept(change: Change): boolean {
    const key = this.#index.get(textOfBytes(change.keyValue.key));
    return key?.keeps(this.#compacted, change.keyValue.modRevision, change.subRevision) ?? false;
  }
}

function changeOf(storedRevision: Uint8Array, value: Uint8Array): Change {
  const subRevision = subRevisionOf(storedRevision);
  const keyValue = decodeKeyValue(value);
  if (isTombstone(storedRevision)) return deletion(keyValue.key, mainRevisionOf(storedRevision), subRevision);
  return { type: "put", keyValue, subRevision };
}

function deletion(key: Uint8Array, mainRevision: number, subRevision: number): Change {
  const keyValue: KeyValue = {
    key,
    createRevision: revisionOf(0),
    modRevision: revisionOf(mainRevision),
    version: 0,
    value: emptyBytes,
    lease: noLease,
  };
  return { type: "delete", keyValue, subRevision };
}
