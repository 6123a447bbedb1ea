/*
 * Texts of calls and values that all workloads share.
 */

export const listShownMax = 6;

/**
 * A key or value in quotes. Printable ASCII stays as it is, other bytes become \x1f.
 *
 * @param bytes text with one character for each byte
 * @param shownMax longer ones are cut, and their length is added
 */
export function quoteBytes(bytes: string, shownMax = 64): string {
  const shown = bytes.length > shownMax ? bytes.slice(0, shownMax) : bytes;
  const escaped = shown.replace(/[^ -~]|["\\]/g, (character) =>
    character === '"' || character === "\\"
      ? `\\${character}`
      : `\\x${character.charCodeAt(0).toString(16).padStart(2, "0")}`,
  );
  return bytes.length > shownMax ? `"${escaped}…" (${bytes.length} bytes)` : `"${escaped}"`;
}

/**
 * The texts of a list's items, with "…" for each gap. A long list shows its end, where two reads usually differ, and the
 * items at these positions with their neighbours.
 */
export function excerptOf<Item>(
  items: ArrayLike<Item>,
  textOf: (item: Item) => string,
  positions: readonly number[] = [],
): string[] {
  const isShown = (at: number): boolean =>
    at >= items.length - listShownMax || positions.some((position) => Math.abs(position - at) <= 1);
  return Array.from(items).flatMap((item, at) => (isShown(at) ? textOf(item) : at === 0 || isShown(at - 1) ? "…" : []));
}

export function itemsText(items: readonly string[], positions?: readonly number[]): string {
  const text = excerptOf(items, quoteBytes, positions).join(", ");
  return items.length > listShownMax ? `${items.length} items: ${text}` : text || "no items";
}
