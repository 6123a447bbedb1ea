/*
 * Hash of the history of keys up to a revision. It is equal on all members for the same revision and compact revision,
 * regardless of each member's compaction progress. CRC-32C of the bucket name, then of the key and value bytes of each
 * stored revision.
 *
 * Entries at or below the compact revision count only if they are the live value of their key at the hashed revision; a
 * tombstone exactly at the compact revision never counts. If no key is live at the hashed revision, the entries that
 * compaction keeps count instead. Both rules are etcd's.
 * Source: etcd v3 API, HashKV; its test vectors are in test/core/mvcc/hash.test.ts.
 */
import { utf8Encode } from "../bytes/bytes.ts";
import { crc32c } from "../bytes/crc32c.ts";
import type { BackendReader } from "../ports.ts";
import { costOf, finish, keysPerUnit, type Sliced } from "../sliced.ts";
import { decodeKeyText } from "./key-value.ts";
import { encodeRevision, isTombstone, mainRevisionOf, subRevisionOf } from "./revision.ts";
import type { TreeIndex } from "./tree-index.ts";

const bucketName = utf8Encode("key");
const bytesPerPiece = 256 * 1024;

/** Hash of a history without entries. */
export const hashOfNothing = crc32c(bucketName);

/** Hash of the entries that a compaction kept, computed while it ran. */
export interface CompactionHash {
  readonly revision: number;
  /** Unsigned CRC-32C. */
  readonly hash: number;
}

export interface HashedState {
  readonly backend: BackendReader;
  readonly index: TreeIndex;
  /** −1 when never compacted. */
  readonly compactRevision: number;
  /** compactRevision ≤ revision ≤ current. */
  readonly revision: number;
  /** Entries that one piece of the work reads. */
  readonly entriesPerPiece: number;
}

/**
 * Unsigned CRC-32C of the history of keys. Reads every stored revision. Between two pieces, later revisions may be
 * added, but no entry may be removed.
 */
export function* hashOfHistory(state: HashedState): Sliced<number> {
  const anyLive = yield* anyLiveAt(state.index, state.revision);
  return yield* extendHash(state, emptyCheckpoint(anyLive));
}

/** Hash up to a revision. It can be extended as long as no entry up to there changes. */
interface Checkpoint {
  readonly revision: number;
  readonly crc: number;
  readonly anyLive: boolean;
}

const emptyCheckpoint = (anyLive: boolean): Checkpoint => ({ revision: -1, crc: hashOfNothing, anyLive });

/**
 * Computes the same hash for the current revision from the entries added since the last call. It does not read older
 * entries again. So it shows that two members have diverged, but not that bytes on a disk have changed later.
 */
export class RunningHash {
  #checkpoint: Checkpoint | undefined = undefined;

  /**
   * Starts again from the first revision: an entry at or below the compact revision no longer counts, or the compact
   * revision changed.
   */
  reset(): void {
    this.#checkpoint = undefined;
  }

  /** @param anyLive whether any key is live at that revision, which must be the current one */
  of(state: HashedState, anyLive: boolean): number {
    const last = this.#checkpoint;
    const crc = finish(extendHash(state, last?.anyLive === anyLive ? last : emptyCheckpoint(anyLive)));
    this.#checkpoint = { revision: state.revision, crc, anyLive };
    return crc;
  }
}

function* extendHash(state: HashedState, start: Checkpoint): Sliced<number> {
  const { index, compactRevision, revision, entriesPerPiece } = state;
  const keptRevision = start.anyLive ? revision : compactRevision;
  let crc = start.crc;
  let from: Uint8Array | undefined = encodeRevision(start.revision + 1, 0, false);
  const to = encodeRevision(revision + 1, 0, false);
  while (from !== undefined) {
    let next: Uint8Array | undefined;
    let entries = 0;
    let bytes = 0;
    state.backend.scanLent("key", { from, to }, (key, value) => {
      if (mainRevisionOf(key) > compactRevision || isCounted(index, key, value, keptRevision)) {
        crc = crc32c(value, crc32c(key, crc));
      }
      entries += 1;
      bytes += value.length;
      if (entries < entriesPerPiece && bytes < bytesPerPiece) return true;
      next = encodeRevision(mainRevisionOf(key), subRevisionOf(key) + 1, false);
      return false;
    });
    from = next;
    if (from !== undefined) yield costOf(entries, bytes);
  }
  return crc;
}

/** Whether an entry at or below the compact revision is the live value of its key at the later revision. */
function isCounted(index: TreeIndex, storedRevision: Uint8Array, value: Uint8Array, keptRevision: number): boolean {
  if (isTombstone(storedRevision)) return false;
  const key = index.get(decodeKeyText(value));
  return key?.keeps(keptRevision, mainRevisionOf(storedRevision), subRevisionOf(storedRevision)) ?? false;
}

function* anyLiveAt(index: TreeIndex, revision: number): Sliced<boolean> {
  const scan = index.scan({ from: "", to: undefined });
  let passed = 0;
  for (let key = scan.next(); key !== undefined; key = scan.next()) {
    if (key.isLiveAt(revision)) return true;
    passed += 1;
    if (passed % keysPerUnit === 0) yield 1;
  }
  return false;
}
