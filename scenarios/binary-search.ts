/*
 * Binary search in a sorted list.
 */

/** Returns the first position at which the condition holds. It must hold for all later positions too. */
export function firstIndex<Item>(sorted: ArrayLike<Item>, holds: (item: Item) => boolean): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (holds(sorted[middle] as Item)) high = middle;
    else low = middle + 1;
  }
  return low;
}
