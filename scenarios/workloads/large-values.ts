/*
 * Plans and histories name a large value instead of holding it, because each read would repeat it. The name "i7size4000"
 * stands for 4,000 bytes: itself, followed by letters. Those of "i7wide400" have several bytes each. Only the functions of
 * a store file see the whole value.
 */
import { utf8Of } from "./texts.ts";

/** A file may join its items with any character that is no letter or digit. */
const padding = "x";
/** They have two, three and four bytes, and the last is a surrogate pair in UTF-16. */
const wideLetters = "ж語𠮷";
const wideLettersBytes = utf8Of(wideLetters).length;
const namePattern = /^[iv]\d+(?:size|wide)(\d{2,7})/;

/** No generated value is larger, whatever a store allows. */
export const largeBytesMax = 4 * 2 ** 20;

/** @param kind "i" for an item, and "v" for the value of a key */
export const largeName = (kind: "i" | "v", callId: number, sizeBytes: number): string =>
  `${kind}${callId}size${sizeBytes}`;

/** A longer answer can arrive in pieces, which a store file for ASCII may decode one by one. */
export const wideBytesMax = 1_024;

export const wideName = (kind: "i" | "v", callId: number, sizeBytes: number): string =>
  `${kind}${callId}wide${sizeBytes}`;

/** The size of the value that a store gets for this text of a plan. */
export function sizeOfValue(text: string): number {
  const [name, size] = namePattern.exec(text) ?? [];
  return name === text ? Math.max(text.length, Number(size)) : text.length;
}

/** Returns the value that a store gets for this text of a plan. */
export function wholeValue(text: string): string {
  const restBytes = sizeOfValue(text) - text.length;
  const repeats = text.includes("wide") ? Math.floor(restBytes / wideLettersBytes) : 0;
  return text + wideLetters.repeat(repeats) + padding.repeat(restBytes - repeats * wideLettersBytes);
}

/** Inverts `wholeValue`. A damaged value gets a text that no call has written, and that describes the damage. */
export function namedValue(value: string): string {
  const [name] = namePattern.exec(value) ?? [];
  if (name === undefined) return value;
  const whole = wholeValue(name);
  if (value === whole) return name;
  let intact = 0;
  while (value[intact] === whole[intact]) intact += 1;
  return `${name}, ${intact === value.length ? "cut off" : "damaged"} after ${utf8Of(value.slice(0, intact)).length} bytes`;
}

/** Limits the size of a named value, or of one that is padded with dots. The part that makes it unique stays. */
export function shortenedValue(text: string, bytesMax: number): string {
  if (sizeOfValue(text) <= bytesMax) return text;
  if (sizeOfValue(text) > text.length)
    return text.replace(/(size|wide)\d+$/, bytesMax > text.length ? `$1${bytesMax}` : "");
  return /^([^.]+)\.+$/.exec(text)?.[1]?.padEnd(bytesMax, ".") ?? text;
}
