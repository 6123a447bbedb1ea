/*
 * Lists the contents of a backend: keys at one revision, their history, and buckets.
 */
import {
  bytesOfText,
  decodeKeyValue,
  emptyBytes,
  hexOf,
  isTombstone,
  type KeyValue,
  mainRevisionOf,
  noLease,
  subRevisionOf,
  textOfBytes,
} from "../../../core/index.ts";
import { SnapshotError } from "../snapshot-file.ts";
import type { Emit, Row } from "./rows.ts";
import { metaNumber, type Source } from "./source.ts";

export interface KeyQuery {
  readonly matches: (key: Uint8Array) => boolean;
  /** 0: not given. */
  readonly revision: number;
  /** Returns the cell for a value. Absent: values are not shown. */
  readonly shownValue: ((value: Uint8Array) => Uint8Array | object) | undefined;
}

/** Lists the keys that exist at the revision, in byte order. @throws SnapshotError if the revision is not stored */
export function listKeys(source: Source, query: KeyQuery, emit: Emit): void {
  const { matches, revision } = query;
  const compacted = checkNotCompacted(source, revision);
  const current = new Map<string, { readonly keyValue: KeyValue; readonly size: number }>();
  let last = Math.max(1, compacted);
  source.scan("key", (stored, bytes) => {
    last = Math.max(last, mainRevisionOf(stored));
    if (revision > 0 && last > revision) return false;
    const keyValue = decodeKeyValue(bytes);
    if (!matches(keyValue.key)) return true;
    // Views would keep the pages of the whole file in memory.
    const value = query.shownValue === undefined ? emptyBytes : Buffer.from(keyValue.value);
    const kept = { keyValue: { ...keyValue, key: emptyBytes, value }, size: keyValue.value.length };
    if (isTombstone(stored)) current.delete(textOfBytes(keyValue.key));
    else current.set(textOfBytes(keyValue.key), kept);
    return true;
  });
  if (revision > last) throw new SnapshotError(`--rev ${revision} is a future revision; the newest one is ${last}`);
  for (const [key, { keyValue, size }] of [...current].sort(([a], [b]) => (a < b ? -1 : 1))) {
    const { createRevision, modRevision } = keyValue;
    if (!emit({ key: bytesOfText(key), createRevision, modRevision, ...cellsOf(keyValue, query), size })) return;
  }
}

/** Lists the stored changes from the revision on. */
export function listHistory(source: Source, query: KeyQuery, emit: Emit): void {
  checkNotCompacted(source, query.revision);
  source.scan("key", (stored, bytes) => {
    const revision = mainRevisionOf(stored);
    const keyValue = decodeKeyValue(bytes);
    if (revision < query.revision || !query.matches(keyValue.key)) return true;
    const type = isTombstone(stored) ? "delete" : "put";
    return emit({ revision, sub: subRevisionOf(stored), type, key: keyValue.key, ...cellsOf(keyValue, query) });
  });
}

function cellsOf({ version, lease, value }: KeyValue, query: KeyQuery): Row {
  const cells = { version, lease: lease === noLease ? undefined : hexOf(lease), size: value.length };
  return query.shownValue === undefined ? cells : { ...cells, value: query.shownValue(value) };
}

/** @returns the revision of the last compaction */
function checkNotCompacted(source: Source, revision: number): number {
  const compacted = metaNumber(source, "scheduledCompactRev");
  if (revision === 0 || revision >= compacted) return compacted;
  throw new SnapshotError(`--rev ${revision} has been compacted; the oldest revision is ${compacted}`);
}

export function listBuckets(source: Source, emit: Emit): void {
  for (const bucket of source.buckets) {
    const row = { bucket, entries: 0, bytes: 0 };
    source.scan(bucket, (key, value) => {
      row.entries += 1;
      row.bytes += key.length + value.length;
      return true;
    });
    if (!emit(row)) return;
  }
}

/** Lists the entries of a bucket as they are stored. @throws SnapshotError for an unknown bucket */
export function listBucket(source: Source, bucket: string, emit: Emit): void {
  if (!source.buckets.includes(bucket)) {
    throw new SnapshotError(`there is no bucket "${bucket}"; use one of ${source.buckets.join(", ")}`);
  }
  source.scan(bucket, (key, value) => emit({ key, value }));
}
