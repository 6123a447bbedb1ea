/*
 * Holds uncommitted writes of each bucket, and merges them with stored entries in scans. Commits bound its size.
 */
import { type Bucket, buckets, bytesOfText, compareBytes, textOfBytes, type Visit } from "../../../core/index.ts";

type Bytes = Uint8Array;
type Range = { readonly from: Bytes; readonly to: Bytes | undefined };

/** Writes of one bucket. Keys are latin1 strings, which sort like their bytes. The value undefined is a deletion. */
export class Pending {
  readonly #writes = new Map<string, { readonly value: Bytes | undefined }>();
  /** All keys. They stay sorted while keys arrive in order; most keys are revisions and do. */
  #keys: string[] = [];
  #sorted = true;

  get size(): number {
    return this.#writes.size;
  }

  get(key: string): { readonly value: Bytes | undefined } | undefined {
    return this.#writes.get(key);
  }

  set(key: string, value: Bytes | undefined): void {
    if (!this.#writes.has(key)) {
      const last = this.#keys.at(-1);
      if (last !== undefined && key < last) this.#sorted = false;
      this.#keys.push(key);
    }
    this.#writes.set(key, { value });
  }

  entries(): Iterable<[string, { readonly value: Bytes | undefined }]> {
    return this.#writes.entries();
  }

  /** Returns the keys in a range, in ascending order, without later writes. */
  keysIn(range: Range): readonly string[] {
    if (!this.#sorted) {
      this.#keys.sort((a, b) => (a < b ? -1 : 1));
      this.#sorted = true;
    }
    const from = lowerBound(this.#keys, textOfBytes(range.from));
    const to = range.to === undefined ? this.#keys.length : lowerBound(this.#keys, textOfBytes(range.to));
    return this.#keys.slice(from, to);
  }
}

export type PendingBuckets = { readonly [Name in Bucket]: Pending };

export const newPending = (): PendingBuckets => ({
  alarm: new Pending(),
  cluster: new Pending(),
  key: new Pending(),
  lease: new Pending(),
  members: new Pending(),
  membersRemoved: new Pending(),
  meta: new Pending(),
  auth: new Pending(),
  authUsers: new Pending(),
  authRoles: new Pending(),
});

export function copyPending(source: PendingBuckets): PendingBuckets {
  const copy = newPending();
  for (const bucket of buckets) {
    for (const [key, { value }] of source[bucket].entries()) copy[bucket].set(key, value);
  }
  return copy;
}

/**
 * Visits stored and buffered entries in ascending order. A buffered write hides the stored entry with the same key. The
 * visitor may write; the scan may or may not visit such writes.
 *
 * @param stored the entries from the start of the range on. The scan ends at the first intact one beyond the range,
 *   because a damaged key can seem to be there
 * @param open returns the value of a stored entry, or throws
 */
export function scanMerged(
  stored: Iterable<{ key: Bytes; value: Bytes }>,
  open: (key: Bytes, stored: Bytes) => Bytes,
  pending: Pending,
  range: Range,
  visit: Visit,
): void {
  const keys = pending.size === 0 ? [] : pending.keysIn(range);
  let position = 0;
  const visitPending = (text: string): boolean => {
    position++;
    const write = pending.get(text);
    return write?.value === undefined || visit(bytesOfText(text), write.value);
  };
  for (const entry of stored) {
    const key = plain(entry.key);
    const value = open(key, plain(entry.value));
    if (range.to !== undefined && compareBytes(key, range.to) >= 0) break;
    if (position < keys.length) {
      const text = textOfBytes(key);
      let next = keys[position];
      while (next !== undefined && next < text) {
        if (!visitPending(next)) return;
        next = keys[position];
      }
      if (next === text) {
        if (!visitPending(next)) return;
        continue;
      }
    }
    if (!visit(key, value)) return;
  }
  for (let next = keys[position]; next !== undefined; next = keys[position]) {
    if (!visitPending(next)) return;
  }
}

function lowerBound(keys: readonly string[], key: string): number {
  let low = 0;
  let high = keys.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((keys[middle] as string) < key) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Converts LMDB's Buffer to a Uint8Array without copying. */
export const plain = (bytes: Bytes): Bytes =>
  Buffer.isBuffer(bytes) ? new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength) : bytes;
