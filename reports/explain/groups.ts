/*
 * Groups items into a list, which a report then sorts or maps.
 */
import { groupMap } from "../../scenarios/grouping.ts";

/** The groups are in the order of their first items. */
export function groupBy<Item, Key>(items: Iterable<Item>, keyOf: (item: Item) => Key): [Key, [Item, ...Item[]]][] {
  return [...groupMap(items, keyOf)];
}
