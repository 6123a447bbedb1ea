/*
 * Random numbers, choices and subsets from a random stream. These functions hold no state.
 */
import type { Random } from "../core/index.ts";

/** Includes both ends. */
export interface Range {
  readonly min: number;
  readonly max: number;
}

/** Returns a uniform integer in min..max inclusive, or min if max is smaller. */
export function between(random: Random, { min, max }: Range): number {
  return max <= min ? min : min + random.below(max - min + 1);
}

/** Returns true with a probability of `percent` %. */
export function withProbability(random: Random, percent: number): boolean {
  return random.below(100) < percent;
}

/** Returns one item of a list that is not empty. */
export function oneOf<const Item>(random: Random, items: readonly [Item, ...Item[]]): Item {
  return items[random.below(items.length)] ?? items[0];
}

/** Returns `count` distinct items, in the order of the list. */
export function someOf<Item>(random: Random, items: readonly Item[], count: number): Item[] {
  const chosen: Item[] = [];
  let wanted = Math.min(count, items.length);
  for (const [position, item] of items.entries()) {
    if (wanted > 0 && random.below(items.length - position) < wanted) {
      chosen.push(item);
      wanted -= 1;
    }
  }
  return chosen;
}

/** Returns the items in a random order. */
export const shuffled = <Item>(random: Random, items: readonly Item[]): Item[] =>
  items
    .map((item) => ({ item, rank: random.nextUint32() }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ item }) => item);

/** Returns an integer in min..max for which each power of two is about equally likely. `min` is at least 1. */
export function anyMagnitude(random: Random, { min, max }: Range): number {
  const lows: [number, ...number[]] = [min];
  for (let low = 2 * min; low < max; low *= 2) lows.push(low);
  const low = oneOf(random, lows);
  return between(random, { min: low, max: Math.min(max, 2 * low) });
}

/** Returns an integer of any magnitude from `min` to `max`, or `min` if that is greater. */
export const upTo = (random: Random, max: number, min = 1): number =>
  anyMagnitude(random, { min, max: Math.max(min, max) });
