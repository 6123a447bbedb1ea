/*
 * One stored change, and the interface through which watches read the history of the store.
 */
import type { Revision } from "../ids.ts";
import type { KeyValue } from "../request.ts";
import type { KeyInterval } from "./tree-index.ts";

export interface Change {
  readonly type: "put" | "delete";
  /** A delete carries only key and modRevision; its other fields are 0 or empty. */
  readonly keyValue: KeyValue;
  /** Order inside the revision, from 0. */
  readonly subRevision: number;
}

/** Changes of complete revisions, in order, and the first revision that they do not cover. */
export interface History {
  readonly changes: readonly Change[];
  readonly next: Revision;
}

export interface HistorySource {
  readonly currentRevision: Revision;
  /** Reads below this revision are refused; 0 when nothing was compacted. */
  readonly compactRevision: Revision;
  /**
   * Returns the changes of at most `revisionsMax` revisions from `from` on, in order and only complete revisions.
   * `next` is the first revision not covered: currentRevision + 1 when the end is reached. `from` must be ≥
   * compactRevision and ≤ currentRevision + 1. Once the changes have `bytesMax` bytes, no further revision is added.
   * The result ends before a revision with more than `revisionChangesMax` changes, so `next` may equal `from`.
   */
  changesFrom(from: Revision, revisionsMax: number, bytesMax?: number, revisionChangesMax?: number): History;
  /**
   * Returns the changes of one revision in order, and reads them only as they are taken. The result is incomplete if
   * a later revision is compacted meanwhile.
   */
  changesAt(revision: Revision): Iterable<Change>;
  /**
   * Like `changesFrom` for these keys only, without reading the changes of other keys. `revisionsMax` counts revisions
   * that changed one of them. Returns undefined when the interval has too many keys.
   */
  changesOf(keys: KeyInterval, from: Revision, revisionsMax: number, bytesMax: number): History | undefined;
  /** The key at that revision; undefined when it was absent or the revision is compacted. */
  valueAt(key: Uint8Array, revision: Revision): KeyValue | undefined;
}
