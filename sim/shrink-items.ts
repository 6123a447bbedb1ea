/*
 * Removes items from a list as long as a failure remains. Source: delta debugging (Zeller, Hildebrandt 2002).
 */

import type { ShrinkOptions } from "./scope.ts";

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

/** Removes items of one list of a plan as long as the plan still fails. */
export async function shrinkList<Kind, Item>(
  plan: Kind,
  options: ShrinkOptions<Kind>,
  items: readonly Item[],
  rebuild: (items: readonly Item[]) => Kind,
): Promise<Kind> {
  let smallest = plan;
  const fails = async (fewer: readonly Item[]): Promise<boolean> => {
    const candidate = rebuild(fewer);
    if (!(await options.fails(candidate))) return false;
    smallest = candidate;
    options.onSmaller?.(smallest);
    return true;
  };
  await shrinkItems(items, { fails, mayGoOn: options.mayGoOn });
  return smallest;
}
