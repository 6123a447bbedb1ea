/*
 * Removes items from a list as long as a failure remains. Source: delta debugging (Zeller, Hildebrandt 2002).
 */

interface Shrinking<Item> {
  /** True when the failure remains with only these items. */
  readonly fails: (items: readonly Item[]) => Promise<boolean>;
  /** False ends the shrinking. */
  readonly mayGoOn: () => boolean;
}

/** Tries to remove runs of items, from half of the list down to single items. The last list that failed is the result. */
export async function shrinkItems<Item>(items: readonly Item[], shrinking: Shrinking<Item>): Promise<void> {
  let kept = items;
  for (let size = Math.max(1, kept.length >> 1); size >= 1 && kept.length > 0; size >>= 1) {
    for (let from = 0; from < kept.length && shrinking.mayGoOn(); ) {
      const fewer = kept.toSpliced(from, size);
      if (await shrinking.fails(fewer)) kept = fewer;
      else from += size;
    }
  }
}
