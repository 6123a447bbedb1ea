/*
 * Reads the stored put at a position of a key's index. A request that passes over values without returning them borrows
 * their bytes, so that it needs only the memory of its result.
 */
import { assert } from "../assert.ts";
import { ByteSlab } from "../bytes/byte-slab.ts";
import { compareBytes, emptyBytes } from "../bytes/bytes.ts";
import type { Backend } from "../ports.ts";
import type { KeyValue } from "../request.ts";
import type { KeyIndex } from "./key-index.ts";
import { decodeKeyValue } from "./key-value.ts";
import { cachedBytesMax, RecentReads } from "./recent-reads.ts";
import { encodeRevision } from "./revision.ts";

/** A key-value that owns its bytes, and keeps no others in memory. */
export interface Excerpt extends KeyValue {
  /** `value` is only the beginning of the stored value. */
  readonly isCut?: true;
}

export class StoredValues {
  readonly #backend: Pick<Backend, "get" | "getLent">;
  readonly #recent: RecentReads;
  /** Apart, because a key in an answer would otherwise keep the values beside it in memory. */
  readonly #slabs = { cached: new ByteSlab(), excerpts: new ByteSlab() };
  /** Holds one value while another one is lent. It has the size of the largest value that was compared. */
  #compared = emptyBytes;

  constructor(backend: Pick<Backend, "get" | "getLent">, thresholdMax: number) {
    this.#backend = backend;
    this.#recent = new RecentReads(thresholdMax);
  }

  /** Call it when the whole store is replaced. */
  clear(): void {
    this.#recent.clear();
  }

  /** Key and value share one buffer, so a caller that keeps the key also keeps the value. */
  read(key: KeyIndex, position: number): KeyValue {
    const main = key.mainAt(position);
    const subRevision = key.subAt(position);
    const known = this.#recent.find(main, subRevision);
    if (known !== undefined) return known;
    const bytes = this.#backend.get("key", encodeRevision(main, subRevision, false));
    assert(bytes !== undefined, "every put the index knows lies in the backend", main);
    return this.#decode(bytes, subRevision);
  }

  /** Like {@link read}, but key and value are valid only until the backend is used again. */
  lend(key: KeyIndex, position: number): KeyValue {
    const main = key.mainAt(position);
    const subRevision = key.subAt(position);
    const known = this.#recent.find(main, subRevision);
    if (known !== undefined) return known;
    const bytes = this.#backend.getLent("key", encodeRevision(main, subRevision, false));
    assert(bytes !== undefined, "every put the index knows lies in the backend", main);
    return this.#decode(bytes.length > cachedBytesMax ? bytes : copyOf(bytes, this.#slabs.cached), subRevision);
  }

  /** Copies a lent key-value, with at most that many bytes of its value. */
  excerpt(lent: KeyValue, valueBytesMax: number): Excerpt {
    const { createRevision, modRevision, version, lease } = lent;
    const { excerpts } = this.#slabs;
    const key = copyOf(lent.key, excerpts);
    const value = valueBytesMax === 0 ? emptyBytes : copyOf(lent.value.subarray(0, valueBytesMax), excerpts);
    return value.length < lent.value.length
      ? { key, createRevision, modRevision, version, value, lease, isCut: true }
      : { key, createRevision, modRevision, version, value, lease };
  }

  /** Compares the values of two keys that are live at the revision. */
  compare([a, b]: readonly [KeyIndex, KeyIndex], revision: number): number {
    const { value } = this.lend(a, a.findAt(revision));
    if (this.#compared.length < value.length) this.#compared = new Uint8Array(value.length);
    this.#compared.set(value);
    return compareBytes(this.#compared.subarray(0, value.length), this.lend(b, b.findAt(revision)).value);
  }

  #decode(bytes: Uint8Array, subRevision: number): KeyValue {
    const keyValue = decodeKeyValue(bytes);
    this.#recent.add(keyValue, subRevision, bytes.length);
    return keyValue;
  }
}

function copyOf(bytes: Uint8Array, slab: ByteSlab): Uint8Array {
  const copy = slab.take(bytes.length);
  copy.set(bytes);
  return copy;
}
