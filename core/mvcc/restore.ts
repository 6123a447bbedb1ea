/*
 * Builds the index from the stored revisions, and finds the lease of each live key. Reads the bucket once, in revision
 * order, and of each value only the few numbers that the index needs. Source: etcd v3 API, revision model.
 */
import { assert } from "../assert.ts";
import { type LeaseId, noLease } from "../ids.ts";
import { LargeMap } from "../large-map.ts";
import type { BackendReader } from "../ports.ts";
import { type Sliced, scanSliced } from "../sliced.ts";
import { inOrder } from "./key-order.ts";
import { KeyTable } from "./key-table.ts";
import { StoredFields } from "./key-value.ts";
import { encodeRevision, isTombstone, mainRevisionOf, subRevisionOf } from "./revision.ts";
import type { TreeIndex } from "./tree-index.ts";

export interface RestoredKeys {
  readonly liveKeys: number;
  /** The lease of each live key that has one, by key text (see textOfBytes); in no particular order. */
  readonly leases: LargeMap<string, LeaseId>;
}

/** Returns the highest stored main revision; 0 when there is none. It bisects, because scans only ascend. */
export function newestRevision(backend: BackendReader): number {
  const existsFrom = (main: number): boolean => {
    let exists = false;
    backend.scanLent("key", { from: encodeRevision(main, 0, false), to: undefined }, () => {
      exists = true;
      return false;
    });
    return exists;
  };
  let step = 1;
  while (existsFrom(step)) step *= 2;
  let newest = 0;
  for (step /= 2; step >= 1; step /= 2) if (existsFrom(newest + step)) newest += step;
  return Math.trunc(newest);
}

/** @param index must be empty; receives every stored key */
export function* restoreKeys(
  backend: BackendReader,
  index: TreeIndex,
  { costPerPiece, thresholdMax }: { readonly costPerPiece: number; readonly thresholdMax: number },
): Sliced<RestoredKeys> {
  const table = new KeyTable();
  const fields = new StoredFields();
  const leases = new LargeMap<string, LeaseId>();
  let liveKeys = 0;
  yield* scanSliced(backend, { bucket: "key", costPerPiece }, (revision, value) => {
    fields.read(value);
    const key = table.keyOf(value, fields.keyFrom, fields.keyTo);
    const main = mainRevisionOf(revision);
    if (isTombstone(revision)) {
      if (key.isLive) liveKeys -= 1;
      key.tombstone(main, subRevisionOf(revision));
      if (leases.size > 0) leases.delete(key.text);
      return;
    }
    assert(fields.modRevision === main, "a stored key-value lies under its own revision", fields.modRevision, main);
    if (!key.isLive) liveKeys += 1;
    key.restorePut(main, subRevisionOf(revision), fields);
    if (fields.lease !== noLease) leases.set(key.text, fields.lease);
    else if (leases.size > 0) leases.delete(key.text);
  });
  yield* index.load(yield* inOrder(table.keys, thresholdMax));
  return { liveKeys, leases };
}
