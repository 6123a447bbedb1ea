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

/** Shows the end of a long list, where two reads usually differ. */
export function itemsText(items: readonly string[]): string {
  const last = items.slice(-listShownMax).map((item) => quoteBytes(item));
  return items.length > last.length ? `${items.length} items: …, ${last.join(", ")}` : last.join(", ") || "no items";
}
