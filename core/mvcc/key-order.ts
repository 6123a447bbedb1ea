/*
 * Sorts many keys by their bytes. Comparing a million texts in pairs takes longer than the rest of a load, because most
 * comparisons wait for memory. So each round reads every key once: it takes the five bytes after the common prefix as
 * one number and sorts the numbers. Keys with equal numbers go through another round.
 * Source: radix sorting from both ends, as in McIlroy, Bostic, McIlroy, Engineering Radix Sort (1993).
 */
import { assert } from "../assert.ts";
import { inRanges, keysPerUnit, type Sliced } from "../sliced.ts";
import type { KeyIndex } from "./key-index.ts";

const digitsPerRound = 5;
/** 256 byte values, and 0 for the end of a key, which sorts before every byte. */
const digitValues = 257;
/** 257⁵ is less than 2⁴², so three passes of 14 bits are enough. */
const bitsPerPass = 14;
const passes = 3;
/** Below this number of keys, comparing texts is faster. */
const roundKeysMin = 512;

/** A range of keys whose first `depth` bytes are equal. */
interface Part {
  readonly from: number;
  readonly to: number;
  readonly depth: number;
}

/**
 * Returns the same keys in ascending order. No two keys may be equal. Keys that are already in order are returned after
 * one check.
 */
export function* inOrder(keys: readonly KeyIndex[], thresholdMax = roundKeysMin): Sliced<readonly KeyIndex[]> {
  if (yield* ascend(keys)) return keys;
  const keysMin = Math.min(roundKeysMin, thresholdMax);
  return keys.length < keysMin ? keys.toSorted(compareKeys) : yield* new KeySorter(keys).sorted(keysMin);
}

const compareKeys = (a: KeyIndex, b: KeyIndex): number => (a.text < b.text ? -1 : 1);

function* ascend(keys: readonly KeyIndex[]): Sliced<boolean> {
  let isAscending = true;
  yield* inRanges(1, keys.length, (from, to) => {
    for (let position = from; position < to && isAscending; position++) {
      isAscending = (keys[position - 1] as KeyIndex).text <= (keys[position] as KeyIndex).text;
    }
  });
  return isAscending;
}

class KeySorter {
  readonly #keys: KeyIndex[];
  readonly #numbers: Float64Array;
  /** Target of a pass; the result is copied back to #keys and #numbers. */
  readonly #otherKeys: KeyIndex[];
  readonly #otherNumbers: Float64Array;
  readonly #places = new Uint32Array(1 << bitsPerPass);

  constructor(keys: readonly KeyIndex[]) {
    this.#keys = [...keys];
    this.#otherKeys = [...keys];
    this.#numbers = new Float64Array(keys.length);
    this.#otherNumbers = new Float64Array(keys.length);
  }

  /** @param keysMin smaller parts are sorted by comparisons */
  *sorted(keysMin: number): Sliced<readonly KeyIndex[]> {
    const parts: Part[] = [{ from: 0, to: this.#keys.length, depth: 0 }];
    for (let part = parts.pop(); part !== undefined; part = parts.pop()) {
      if (part.to - part.from < keysMin) yield* this.#compare(part);
      else yield* this.#round(part, parts);
    }
    return this.#keys;
  }

  *#compare({ from, to }: Part): Sliced<void> {
    const few = this.#keys.slice(from, to).sort(compareKeys);
    for (let position = from; position < to; position++) this.#keys[position] = few[position - from] as KeyIndex;
    yield (few.length * Math.log2(few.length)) / keysPerUnit;
  }

  /** @param left receives the parts that still need sorting */
  *#round(part: Part, left: Part[]): Sliced<void> {
    const { from, to } = part;
    const depth = yield* this.#common(part);
    assert(depth >= part.depth, "no key ends where others equal to it go on, or is there twice", depth, part.depth);
    const numbers = this.#numbers;
    yield* inRanges(from, to, (start, end) => {
      for (let at = start; at < end; at++) numbers[at] = numberAt((this.#keys[at] as KeyIndex).text, depth);
    });
    for (let pass = 0; pass < passes; pass++) yield* this.#pass(part, 2 ** (pass * bitsPerPass));
    for (let first = from; first < to;) {
      const number = this.#numbers[first];
      let next = first + 1;
      while (next < to && this.#numbers[next] === number) next++;
      if (next - first > 1) left.push({ from: first, to: next, depth: depth + digitsPerRound });
      first = next;
    }
  }

  /** Length of the common prefix of all keys in the part. */
  *#common({ from, to, depth }: Part): Sliced<number> {
    const { text } = this.#keys[from] as KeyIndex;
    let common = text.length;
    yield* inRanges(from + 1, to, (start, end) => {
      for (let at = start; at < end && common > depth; at++) {
        const other = (this.#keys[at] as KeyIndex).text;
        let length = depth;
        while (length < common && length < other.length && other.charCodeAt(length) === text.charCodeAt(length))
          length++;
        common = length;
      }
    });
    return common;
  }

  /** Sorts the part by one group of bits of the numbers. Keys that are equal in these bits keep their order. */
  *#pass({ from, to }: Part, scale: number): Sliced<void> {
    const [keys, numbers, places] = [this.#keys, this.#numbers, this.#places];
    const [otherKeys, otherNumbers] = [this.#otherKeys, this.#otherNumbers];
    const mask = places.length - 1;
    places.fill(0);
    for (let at = from; at < to; at++) {
      (places[Math.floor((numbers[at] as number) / scale) & mask] as number) += 1;
    }
    let place = from;
    for (let bits = 0; bits < places.length; bits++) {
      const count = places[bits] as number;
      places[bits] = place;
      place += count;
    }
    yield* inRanges(from, to, (start, end) => {
      for (let at = start; at < end; at++) {
        const number = numbers[at] as number;
        const bits = Math.floor(number / scale) & mask;
        const taken = places[bits] as number;
        places[bits] = taken + 1;
        otherNumbers[taken] = number;
        otherKeys[taken] = keys[at] as KeyIndex;
      }
    });
    yield* inRanges(from, to, (start, end) => {
      for (let at = start; at < end; at++) {
        numbers[at] = otherNumbers[at] as number;
        keys[at] = otherKeys[at] as KeyIndex;
      }
    });
  }
}

/** The five bytes after `depth` as one number with the same order. */
function numberAt(text: string, depth: number): number {
  let number = 0;
  for (let at = depth; at < depth + digitsPerRound; at++) {
    number = number * digitValues + (at < text.length ? 1 + text.charCodeAt(at) : 0);
  }
  return number;
}
