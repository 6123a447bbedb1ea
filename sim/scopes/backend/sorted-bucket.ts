/*
 * One bucket of a simulated backend. It is a sorted array, because most keys are appended in order. A snapshot shares
 * the arrays until the next write. Deleted keys leave gaps, which are removed once they fill half of the bucket.
 */
import { compareBytes, crc32c, emptyBytes, type Visit } from "../../../core/index.ts";
import { combine32 } from "../../machine/random.ts";

const entryOverheadBytes = 16;

export interface BucketSummary {
  readonly entries: number;
  /** Hash of all keys and values. */
  readonly hash: number;
}

export class SortedBucket {
  keys: Uint8Array[] = [];
  /** Undefined where a key was deleted and left a gap. */
  values: (Uint8Array | undefined)[] = [];
  gaps = 0;
  /** A view or a scan uses these arrays, so the next write must copy them. */
  shared = false;
  usedBytes = 0;
  /** Position of the last write. Each applied entry writes its index under the same key. */
  #lastSet = 0;

  /** Position of the first key ≥ the given one. */
  lowerBound(key: Uint8Array): number {
    const keys = this.keys;
    let high = keys.length;
    if (high === 0 || compareBytes(keys[high - 1] as Uint8Array, key) < 0) return high;
    high -= 1;
    let low = 0;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (compareBytes(keys[middle] as Uint8Array, key) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Position of the key, −1 when it is missing. */
  find(key: Uint8Array): number {
    const position = this.lowerBound(key);
    const found = this.keys[position];
    return found !== undefined && compareBytes(found, key) === 0 ? position : -1;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    const position = this.find(key);
    return position < 0 ? undefined : this.values[position];
  }

  /** @returns the value before, undefined when there was none */
  set(key: Uint8Array, value: Uint8Array | undefined): Uint8Array | undefined {
    if (this.shared) this.#unshare();
    const position = this.keys[this.#lastSet] === key ? this.#lastSet : this.lowerBound(key);
    this.#lastSet = position;
    const present = this.keys[position];
    if (present !== key && (present === undefined || compareBytes(present, key) !== 0)) {
      if (value === undefined) return undefined;
      if (position === this.keys.length) {
        this.keys.push(key);
        this.values.push(value);
      } else {
        this.keys.splice(position, 0, key);
        this.values.splice(position, 0, value);
      }
      this.usedBytes += key.length + value.length + entryOverheadBytes;
      return undefined;
    }
    const before = this.values[position];
    this.values[position] = value;
    if (before === undefined && value !== undefined) this.gaps -= 1;
    else if (before !== undefined && value === undefined) this.gaps += 1;
    this.usedBytes += sizeOf(key, value) - sizeOf(key, before);
    if (this.gaps > 32 && this.gaps * 2 > this.keys.length) this.#unshare();
    return before;
  }

  scan(from: Uint8Array, to: Uint8Array | undefined, visit: Visit): void {
    const wasShared = this.shared;
    // The visitor may write to this bucket. The write then goes to a copy, and this scan continues over the old arrays.
    const { keys, values } = this;
    this.shared = true;
    const end = to === undefined ? keys.length : this.lowerBound(to);
    for (let position = this.lowerBound(from); position < end; position++) {
      const value = values[position];
      if (value !== undefined && !visit(keys[position] as Uint8Array, value)) break;
    }
    if (this.keys === keys) this.shared = wasShared;
  }

  snapshot(): SortedBucket {
    this.shared = true;
    const copy = new SortedBucket();
    copy.keys = this.keys;
    copy.values = this.values;
    copy.gaps = this.gaps;
    copy.shared = true;
    copy.usedBytes = this.usedBytes;
    return copy;
  }

  /** Reads all bytes at each call, so it also notices a value that was changed in place. */
  summarize(): BucketSummary {
    let hash = 0;
    this.scan(emptyBytes, undefined, (key, value) => {
      hash = combine32(combine32(hash, crc32c(key)), crc32c(value)) | 0;
      return true;
    });
    return { entries: this.keys.length - this.gaps, hash };
  }

  /** Copies the arrays, without the gaps. */
  #unshare(): void {
    const { keys, values } = this;
    if (this.gaps === 0) {
      this.keys = keys.slice();
      this.values = values.slice();
    } else {
      this.keys = keys.filter((_key, position) => values[position] !== undefined);
      this.values = values.filter((value) => value !== undefined);
      this.gaps = 0;
    }
    this.shared = false;
  }
}

const sizeOf = (key: Uint8Array, value: Uint8Array | undefined): number =>
  value === undefined ? 0 : key.length + value.length + entryOverheadBytes;
