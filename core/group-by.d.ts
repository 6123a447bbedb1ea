/*
 * Tells the compiler that no group of `Map.groupBy` is empty. tsconfig.base.json gives this file to each project.
 */
interface MapConstructor {
  groupBy<Key, Item>(items: Iterable<Item>, keyOf: (item: Item, position: number) => Key): Map<Key, [Item, ...Item[]]>;
}
