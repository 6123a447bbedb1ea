/*
 * Scans LMDB without copying each entry. LMDB copies every entry into a reused buffer; this module opens a second
 * handle on a bucket whose scans return views of that buffer. It keeps one view for each length, so that a scan of a
 * million entries creates few objects. The write buffer and reads that return copies are in backend.ts.
 *
 * A scan of a million entries of 290 bytes takes 0.5 s of CPU this way, and 4 s with copies.
 */
import type { Database, RootDatabase } from "lmdb";
import type { Bucket } from "../../../core/index.ts";

type Bytes = Uint8Array;

/** Scans return borrowed buffers: key and value are valid only until the next entry is read. */
export type PooledDatabase = Database<Bytes, Bytes>;

/** @param root opened with binary keys and values */
export function openPooled(root: RootDatabase<Bytes, Bytes>, name: Bucket): PooledDatabase {
  const keys = new BufferViews();
  const values = new BufferViews();
  // LMDB's type definitions lack `keyEncoder` and `encoder`.
  const options = {
    name,
    keyEncoder: {
      writeKey(key: Bytes, target: Bytes, from: number): number {
        target.set(key, from);
        return from + key.length;
      },
      readKey: (lent: Bytes, from: number, to: number) => keys.of(lent, from, to - from),
    },
    encoder: {
      encode: (value: Bytes) => value,
      // LMDB uses one buffer for all values; its `length` is not that of the value.
      decode: (lent: Bytes, length: number) => values.of(lent, 0, length),
    },
  };
  return root.openDB<Bytes, Bytes>(options);
}

/** Longer entries are rare, and copying their bytes costs more than creating a view. */
const cachedLengthMax = 4_096;

/** Views of the start of one buffer, by length. */
class BufferViews {
  #lent: Bytes | undefined;
  #offset = 0;
  #views: (Bytes | undefined)[] = [];

  of(lent: Bytes, offset: number, length: number): Bytes {
    if (length > cachedLengthMax) return new Uint8Array(lent.buffer, lent.byteOffset + offset, length);
    // Reading `lent.buffer` for each entry would take a fifth of a scan.
    if (lent !== this.#lent || offset !== this.#offset) {
      this.#lent = lent;
      this.#offset = offset;
      this.#views = [];
    }
    let view = this.#views[length];
    if (view === undefined) {
      view = new Uint8Array(lent.buffer, lent.byteOffset + offset, length);
      this.#views[length] = view;
    }
    return view;
  }
}
