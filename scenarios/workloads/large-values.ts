/*
 * Plans and histories name a large value instead of holding it, because each read would repeat it. The name "i7size4000"
 * stands for 4,000 bytes: itself, followed by letters. Only the functions of a store file see the whole value.
 */

/** A file may join its items with any character that is no letter or digit. */
const padding = "x";
const namePattern = /^[iv]\d+size(\d{2,7})/;

/** No generated value is larger, whatever a store allows. */
export const largeBytesMax = 4 * 2 ** 20;

/** @param kind "i" for an item, and "v" for the value of a key */
export const largeName = (kind: "i" | "v", callId: number, sizeBytes: number): string =>
  `${kind}${callId}size${sizeBytes}`;

/** The size of the value that a store gets for this text of a plan. */
export function sizeOfValue(text: string): number {
  const [name, size] = namePattern.exec(text) ?? [];
  return name === text ? Math.max(text.length, Number(size)) : text.length;
}

/** Returns the value that a store gets for this text of a plan. */
export const wholeValue = (text: string): string => text.padEnd(sizeOfValue(text), padding);

/** Inverts `wholeValue`. A damaged value gets a text that no call has written, and that describes the damage. */
export function namedValue(value: string): string {
  const [name] = namePattern.exec(value) ?? [];
  if (name === undefined) return value;
  const whole = wholeValue(name);
  if (value === whole) return name;
  let intact = 0;
  while (value[intact] === whole[intact]) intact += 1;
  return `${name}, ${intact === value.length ? "cut off" : "damaged"} after ${intact} bytes`;
}

/** Limits the size of a named value, or of one that is padded with dots. The part that makes it unique stays. */
export function shortenedValue(text: string, bytesMax: number): string {
  if (sizeOfValue(text) <= bytesMax) return text;
  if (sizeOfValue(text) > text.length) return text.replace(/size\d+$/, bytesMax > text.length ? `size${bytesMax}` : "");
  return /^([^.]+)\.+$/.exec(text)?.[1]?.padEnd(bytesMax, ".") ?? text;
}
