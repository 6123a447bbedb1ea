/*
 * All keys with their revisions: in byte order, as blocks of sorted keys (a two-level B-tree), and by text in a Map for
 * fast look-ups. Keys that are loaded together enter the Map only when they are first looked up, so that a start does
 * not wait for a Map of a million keys. Texts have one character per byte; they compare like the bytes and hash faster.
 * The Map has a bound, because V8 fails at 8.4 million entries that change; the other keys are found in their blocks.
 * A key remains until a compaction drops its last revision. The quota of the backend bounds the size, because the
 * backend has an entry for every revision here.
 */
import { assert } from "../assert.ts";
import { textOfBytes } from "../bytes/bytes.ts";
import type { KeyRange } from "../request.ts";
import { inRanges, type Sliced } from "../sliced.ts";
import type { KeyIndex } from "./key-index.ts";

/** A larger block is split in two. */
const blockKeysMax = 256;
/** Keeps the Map below 60 MB. */
const mappedKeysMax = 2 ** 20;

/** Keys with from ≤ key < to; `to` undefined: no upper end. The interval is empty when to ≤ from. */
export interface KeyInterval {
  readonly from: string;
  readonly to: string | undefined;
}

/**
 * The interval of a request. A single key k is [k, k + zero byte). A range end of one zero byte means every key ≥ key.
 * An empty range end counts as absent.
 */
export function intervalOf(range: KeyRange): KeyInterval {
  const from = textOfBytes(range.key);
  const end = range.rangeEnd;
  if (end === undefined || end.length === 0) return { from, to: `${from}\0` };
  return { from, to: end.length === 1 && end[0] === 0 ? undefined : textOfBytes(end) };
}

/** True when the request names a single key, not an interval. */
export const isSingleKey = (range: KeyRange): boolean => range.rangeEnd === undefined || range.rangeEnd.length === 0;

export class TreeIndex {
  readonly #byText = new Map<string, KeyIndex>();
  /** Number of keys that are in a block but not in the Map. */
  #notInMap = 0;
  /** In ascending order, as are the keys in each block. Only the first block can be empty, when there are no keys. */
  readonly #blocks: KeyIndex[][] = [[]];
  /** Number of times that keys were added or removed, so that a scan notices it. */
  readonly #changes = { count: 0 };
  readonly #mappedKeysMax: number;
  readonly #blockKeysMax: number;

  constructor(thresholdMax = mappedKeysMax) {
    this.#mappedKeysMax = Math.min(mappedKeysMax, thresholdMax);
    this.#blockKeysMax = Math.min(blockKeysMax, Math.max(2, thresholdMax));
  }

  get size(): number {
    return this.#byText.size + this.#notInMap;
  }

  get(text: string): KeyIndex | undefined {
    const known = this.#byText.get(text);
    if (known !== undefined || this.#notInMap === 0) return known;
    const block = this.#blocks[this.#blockFor(text)] as KeyIndex[];
    const key = block[lowerBound(block, text)];
    if (key?.text !== text) return undefined;
    this.#maybeMap(key);
    return key;
  }

  /** Adds keys to an empty index. They must be in ascending order. */
  *load(keys: readonly KeyIndex[]): Sliced<void> {
    assert(this.size === 0, "keys are loaded into an empty index", this.size);
    this.#changes.count += 1;
    if (keys.length === 0) return;
    yield* inRanges(1, keys.length, (from, to) => {
      for (let position = from; position < to; position++) {
        const [before, key] = [keys[position - 1] as KeyIndex, keys[position] as KeyIndex];
        assert(before.text < key.text, "keys that are loaded ascend", position);
      }
    });
    this.#blocks.length = 0;
    for (let from = 0; from < keys.length; from += this.#blockKeysMax)
      this.#blocks.push(keys.slice(from, from + this.#blockKeysMax));
    this.#notInMap = keys.length;
  }

  /** The key must not be present. */
  add(key: KeyIndex): void {
    this.#changes.count += 1;
    const blockNumber = this.#blockFor(key.text);
    const block = this.#blocks[blockNumber] as KeyIndex[];
    const position = lowerBound(block, key.text);
    assert(block[position]?.text !== key.text, "a key is added to the index once");
    this.#notInMap += 1;
    this.#maybeMap(key);
    if (position === block.length) block.push(key);
    else block.splice(position, 0, key);
    if (block.length > this.#blockKeysMax) {
      // With ascending keys, a split in the middle would leave half-full blocks. So a block that grew at its end is
      // split there.
      const appended = position === block.length - 1;
      this.#blocks.splice(blockNumber + 1, 0, block.splice(appended ? this.#blockKeysMax : this.#blockKeysMax >> 1));
    }
  }

  /** The key must be present. */
  remove(text: string): void {
    this.#changes.count += 1;
    const blockNumber = this.#blockFor(text);
    const block = this.#blocks[blockNumber] as KeyIndex[];
    const position = lowerBound(block, text);
    assert(block[position]?.text === text, "a key that is removed has its place in the order");
    if (!this.#byText.delete(text)) this.#notInMap -= 1;
    block.splice(position, 1);
    if (block.length === 0 && this.#blocks.length > 1) this.#blocks.splice(blockNumber, 1);
  }

  clear(): void {
    this.#changes.count += 1;
    this.#byText.clear();
    this.#notInMap = 0;
    this.#blocks.length = 0;
    this.#blocks.push([]);
  }

  /**
   * Returns the keys of the interval in byte order, live or not. Keys may be added and removed during the scan: it
   * returns those that are present when it reaches their place.
   */
  scan(interval: KeyInterval): KeyScan {
    return new KeyScan(this.#blocks, this.#changes, interval);
  }

  /** Like {@link scan} for the range of a request. A single key needs only a look-up. */
  scanRange(range: KeyRange): Pick<KeyScan, "next"> {
    return isSingleKey(range) ? new SingleKeyScan(this.get(textOfBytes(range.key))) : this.scan(intervalOf(range));
  }

  #maybeMap(key: KeyIndex): void {
    if (this.#byText.size >= this.#mappedKeysMax) return;
    this.#byText.set(key.text, key);
    this.#notInMap -= 1;
  }

  #blockFor(text: string): number {
    return blockFor(this.#blocks, text);
  }
}

/** The last block whose first key is ≤ text, or the first block. */
function blockFor(blocks: readonly (readonly KeyIndex[])[], text: string): number {
  let low = 1;
  let high = blocks.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (((blocks[middle] as readonly KeyIndex[])[0]?.text as string) <= text) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}

class SingleKeyScan {
  #key: KeyIndex | undefined;

  constructor(key: KeyIndex | undefined) {
    this.#key = key;
  }

  next(): KeyIndex | undefined {
    const key = this.#key;
    this.#key = undefined;
    return key;
  }
}

/** An iterator over keys in byte order. */
export class KeyScan {
  readonly #blocks: readonly (readonly KeyIndex[])[];
  readonly #changes: { readonly count: number };
  readonly #to: string | undefined;
  /** Place of the next key, valid while the index has changed this many times. */
  #blockNumber = 0;
  #position = 0;
  #seenChanges = 0;
  readonly #from: string;
  /** The key that was returned last. */
  #last: KeyIndex | undefined;

  constructor(
    blocks: readonly (readonly KeyIndex[])[],
    changes: { readonly count: number },
    { from, to }: KeyInterval,
  ) {
    this.#blocks = blocks;
    this.#changes = changes;
    this.#to = to;
    this.#from = from;
    this.#seek();
  }

  /** Returns the next key; undefined at the end and after it. */
  next(): KeyIndex | undefined {
    if (this.#changes.count !== this.#seenChanges) this.#seek();
    for (;;) {
      const block = this.#blocks[this.#blockNumber];
      if (block === undefined) return undefined;
      const key = block[this.#position];
      if (key === undefined) {
        this.#blockNumber += 1;
        this.#position = 0;
        continue;
      }
      if (this.#to !== undefined && key.text >= this.#to) return undefined;
      this.#position += 1;
      this.#last = key;
      return key;
    }
  }

  #seek(): void {
    const from = this.#last === undefined ? this.#from : `${this.#last.text}\0`;
    this.#seenChanges = this.#changes.count;
    this.#blockNumber = blockFor(this.#blocks, from);
    this.#position = lowerBound(this.#blocks[this.#blockNumber] as readonly KeyIndex[], from);
  }
}

function lowerBound(block: readonly KeyIndex[], text: string): number {
  let low = 0;
  let high = block.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((block[middle] as KeyIndex).text < text) low = middle + 1;
    else high = middle;
  }
  return low;
}
