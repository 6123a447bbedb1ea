/*
 * Texts of calls and values that all workloads share.
 */

import { crc32c, utf8Encode } from "../../core/index.ts";

export const listShownMax = 6;

/** A well-formed character of UTF-8 outside ASCII (RFC 3629 §4), or else one character that may need an escape. */
const special =
  /([\xc2-\xdf][\x80-\xbf]|(?!\xe0[\x80-\x9f]|\xed[\xa0-\xbf])[\xe0-\xef][\x80-\xbf]{2}|(?!\xf0[\x80-\x8f]|\xf4[\x90-\xbf])[\xf0-\xf4][\x80-\xbf]{3}|[^ -~]|["\\])/u;
/** Controls, and characters that look like a space or like nothing. */
const unprintable = /[\p{Cc}\p{Cf}\p{Cs}\p{Co}\p{Z}]/u;
/** They shape the words of Persian and of Indic scripts, and combine emoji. */
const joiner = /\p{Join_Control}/u;

const hexOf = (bytes: string, prefix: string): string =>
  Array.from(bytes, (byte) => prefix + byte.charCodeAt(0).toString(16).padStart(2, "0")).join("");

/** Decodes a match of `special`. It is empty for a single byte. */
function characterOf(found: string): string {
  if (found.charCodeAt(0) > 0xff) return found;
  return found.length > 1 ? decodeURIComponent(hexOf(found, "%")) : "";
}

const isPrintable = (character: string): boolean => character !== "" && !unprintable.test(character);

/**
 * A key, a value or a message in quotes. Printable UTF-8 appears as it was written, and other bytes become \n or \x1f.
 *
 * @param bytes text with one character for each byte. A character that is no byte stands for itself
 * @param shownMax longer ones are cut before a whole character, and their length is added
 * @param length that of the whole, if `bytes` is only its beginning
 */
export function quoteBytes(bytes: string, shownMax = 64, length = bytes.length): string {
  if (length <= shownMax && !special.test(bytes)) return `"${bytes}"`;
  const shown = length > shownMax ? bytes.slice(0, characterStart(bytes, shownMax)) : bytes;
  // Each odd piece is special. The text between two of them can be empty.
  const pieces = shown.split(special);
  const escaped = pieces
    .map((piece, at) => {
      if (at % 2 === 0) return piece;
      if (/["\\\n\r\t]/.test(piece)) return JSON.stringify(piece).slice(1, -1);
      const character = characterOf(piece);
      const touchesPrintable = (side: number): boolean =>
        pieces[at + side] === "" && isPrintable(characterOf(pieces[at + 2 * side] ?? ""));
      if (isPrintable(character) || (joiner.test(character) && [-1, 1].every(touchesPrintable))) return character;
      return hexOf(piece.charCodeAt(0) > 0xff ? utf8Of(piece) : piece, "\\x");
    })
    .join("");
  return length > shownMax ? `"${escaped}…" (${length} bytes)` : `"${escaped}"`;
}

/**
 * Follows a value that is cut, so that two values with the same beginning look different. The end of the value would
 * not show a difference in its middle.
 */
export const checksumText = (whole: string): string =>
  ` #${(crc32c(utf8Encode(whole)) >>> 16).toString(16).padStart(4, "0")}`;

/** Whether two texts of values differ at most in their checksums. */
export const looksAlike = (one: string, other: string): boolean =>
  one.replace(/ #[\da-f]{4}$/, "") === other.replace(/ #[\da-f]{4}$/, "");

/** As {@link quoteBytes}, with the checksum of a key or a value that it cuts. */
export const quoteValue = (bytes: string, shownMax = 64): string =>
  quoteBytes(bytes, shownMax) + (bytes.length > shownMax ? checksumText(bytes) : "");

/** The answer to a read of one key. */
export const foundText = (value: string | undefined): string =>
  value === undefined ? "no such key" : quoteValue(value);

/** As {@link quoteBytes}, without a cut. Keys often differ only at their end. */
export const quoteKey = (bytes: string): string => quoteBytes(bytes, Number.POSITIVE_INFINITY);

/** As {@link quoteValue}, for a string of JavaScript. */
export const quoteText = (text: string): string => quoteValue(utf8Of(text));

/** Quotes a value. If the other value would look the same, it adds the part in which they differ. */
export function valueBeside(value: string, other: string, quote: (bytes: string) => string = quoteBytes): string {
  const text = quote(value);
  return text === quote(other) ? text + differingPart(value, other) : text;
}

/** Returns ` with "…b" at byte 90`, or nothing for equal values. */
export function differingPart(value: string, other: string): string {
  if (value === other) return "";
  let same = 0;
  while (value[same] === other[same]) same++;
  const from = characterStart(value, same);
  return ` with ${quoteBytes(partOf(value, from, characterStart(value, from + 16)))} at byte ${from}`;
}

/** A slice with "…" at each cut, by which the mask recognizes a piece of a secret. */
export const partOf = (whole: string, from: number, to: number): string =>
  from >= whole.length ? "" : `${from > 0 ? "…" : ""}${whole.slice(from, to)}${to < whole.length ? "…" : ""}`;

/** Ends the beginning of a text with quoted values. An open quotation would seem to enclose the words that follow. */
export function withCutEnd(start: string): string {
  const rest = start.replace(/"(?:[^"\\]|\\.)*"/g, "");
  return rest.includes('"') ? `${start.replace(/(?<!\\)((?:\\\\)*)\\$/, "$1")}…"` : `${start}…`;
}

/** The position of the first byte of the character to which this byte belongs. */
export const characterStart = (bytes: string, position: number): number =>
  position -
  (/[\x80-\xbf]/.test(bytes[position] ?? "")
    ? (/[\xc2-\xf4][\x80-\xbf]{0,2}$/.exec(bytes.slice(Math.max(0, position - 3), position))?.[0].length ?? 0)
    : 0);

/** Returns one character for each byte of the text's UTF-8. A lone surrogate keeps its code, so that two texts stay apart. */
export const utf8Of = (text: string): string =>
  text.replace(/\P{ASCII}/gu, (character) => {
    const code = character.codePointAt(0) ?? 0;
    const following = code < 0x800 ? [0] : code < 0x10000 ? [6, 0] : [12, 6, 0];
    const first = ((0xff80 >> following.length) & 0xff) | (code >> (6 * following.length));
    return String.fromCharCode(first, ...following.map((shift) => 0x80 | ((code >> shift) & 63)));
  });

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
  const text = excerptOf(items, quoteText, positions).join(", ");
  return items.length > listShownMax ? `${items.length} items: ${text}` : text || "no items";
}
