/*
 * Work that may be too long for one step, such as a read of all keys. It is a generator that yields after each small
 * piece, so that a later step can continue it. Its cost is counted, not measured: the core has no clock, and the same
 * inputs must lead to the same slices.
 */
import type { BackendReader, Bucket } from "./ports.ts";
import type { BackgroundWork } from "./step-budget.ts";

/** Yields the cost of each piece. One unit is one stored entry that was read; see {@link costOf}. */
export type Sliced<Result> = Generator<number, Result, void>;

/** Copying this many bytes takes about as long as reading one small entry. */
const bytesPerUnit = 4_096;
/** So does passing this many keys of the index without reading their values. */
export const keysPerUnit = 128;

/** Cost of reading entries with keys and values of that size. */
export const costOf = (entries: number, bytes: number): number => entries + bytes / bytesPerUnit;

/** Does all the work now. */
export function finish<Result>(work: Sliced<Result>): Result {
  let piece = work.next();
  while (piece.done !== true) piece = work.next();
  return piece.value;
}

/** Keys in one piece of {@link inRanges}. */
const keysPerPiece = 4_096;

/** Calls `work` for consecutive parts of a range of keys in memory. */
export function* inRanges(from: number, to: number, work: (from: number, to: number) => void): Sliced<void> {
  for (let at = from; at < to; at += keysPerPiece) {
    const end = Math.min(to, at + keysPerPiece);
    work(at, end);
    yield (end - at) / keysPerUnit;
  }
}

/** Visits all entries of a bucket like `scanLent`. The bucket must not change before the work is complete. */
export function* scanSliced(
  backend: Pick<BackendReader, "scanLent">,
  { bucket, costPerPiece }: { readonly bucket: Bucket; readonly costPerPiece: number },
  visit: (key: Uint8Array, value: Uint8Array) => void,
): Sliced<void> {
  for (let from: Uint8Array | undefined = new Uint8Array(1); from !== undefined;) {
    const range = { from, to: undefined };
    let cost = 0;
    from = undefined;
    backend.scanLent(bucket, range, (key, value) => {
      if (cost >= costPerPiece) {
        from = key.slice();
        return false;
      }
      cost += costOf(1, value.length);
      visit(key, value);
      return true;
    });
    yield cost;
  }
}

/** Does work in the order of its arrival, within the background share of each step. */
export class SlicedQueue implements BackgroundWork {
  readonly #waiting: Sliced<void>[] = [];

  /** Includes the work in progress. */
  get size(): number {
    return this.#waiting.length;
  }

  get hasWork(): boolean {
    return this.#waiting.length > 0;
  }

  add(work: Sliced<void>): void {
    this.#waiting.push(work);
  }

  /** Like {@link add}, but does the first piece now if no other work waits. That piece sees the present state. */
  begin(work: Sliced<void>): void {
    this.add(work);
    if (this.#waiting.length === 1 && work.next().done === true) this.#waiting.shift();
  }

  advance(costMax: number): void {
    let cost = 0;
    for (let work = this.#waiting[0]; work !== undefined && cost < costMax; work = this.#waiting[0]) {
      const piece = work.next();
      if (piece.done === true) this.#waiting.shift();
      else cost += piece.value;
    }
  }
}

/** Work yields this cost to wait for the next step. */
export const restOfStep = Number.POSITIVE_INFINITY;

/** Items in one piece of {@link sortSliced}. */
const itemsPerPieceMax = 512;
/** Comparing two items takes about this part of the time that reading an entry takes. */
const costPerItem = 1 / 32;

/** Returns the items in the order of `compare`; equal items keep their order. May sort the list in place. */
export function* sortSliced<Item>(
  items: Item[],
  compare: (a: Item, b: Item) => number,
  thresholdMax: number,
): Sliced<Item[]> {
  const itemsPerPiece = Math.min(itemsPerPieceMax, thresholdMax);
  if (items.length <= itemsPerPiece) return items.sort(compare);
  let runs: Item[][] = [];
  for (let from = 0; from < items.length; from += itemsPerPiece) {
    runs.push(items.slice(from, from + itemsPerPiece).sort(compare));
    yield itemsPerPiece * Math.log2(itemsPerPiece) * costPerItem;
  }
  while (runs.length > 1) {
    const merged: Item[][] = [];
    for (let position = 0; position < runs.length; position += 2) {
      merged.push(yield* mergeSliced(runs[position] ?? [], runs[position + 1] ?? [], compare));
    }
    runs = merged;
  }
  return runs[0] ?? [];
}

function* mergeSliced<Item>(
  first: readonly Item[],
  second: readonly Item[],
  compare: (a: Item, b: Item) => number,
): Sliced<Item[]> {
  const merged: Item[] = [];
  let left = 0;
  let right = 0;
  while (left < first.length && right < second.length) {
    const [a, b] = [first[left] as Item, second[right] as Item];
    if (compare(a, b) <= 0) {
      merged.push(a);
      left += 1;
    } else {
      merged.push(b);
      right += 1;
    }
    if (merged.length % itemsPerPieceMax === 0) yield itemsPerPieceMax * costPerItem;
  }
  for (; left < first.length; left++) merged.push(first[left] as Item);
  for (; right < second.length; right++) merged.push(second[right] as Item);
  return merged;
}
