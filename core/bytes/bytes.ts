/*
 * Compares byte strings and converts them to texts. Keys and values never change after they are passed on, so every
 * function here only reads them.
 */

export const emptyBytes: Uint8Array = new Uint8Array(0);

/** Unsigned byte order, shorter first when one is a prefix of the other: etcd's order of keys. */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const length = Math.min(a.length, b.length);
  for (let position = 0; position < length; position++) {
    const difference = (a[position] as number) - (b[position] as number);
    if (difference !== 0) return difference;
  }
  return a.length - b.length;
}

export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  for (let position = 0; position < a.length; position++) {
    if (a[position] !== b[position]) return false;
  }
  return true;
}

/**
 * Converts bytes to a text with one character per byte (latin1). Two texts compare like their bytes, so the text can be
 * a key of a Map or of an ordered map.
 */
export function textOfBytes(bytes: Uint8Array): string {
  const length = bytes.length;
  if (length <= 18) return textBetween(bytes, 0, length);
  if (length > 8_192) {
    let text = "";
    for (let start = 0; start < length; start += 8_192) {
      text += String.fromCharCode.apply(undefined, bytes.subarray(start, start + 8_192) as unknown as number[]);
    }
    return text;
  }
  return String.fromCharCode.apply(undefined, bytes as unknown as number[]);
}

/** Text of the bytes with from ≤ position < to. Short texts are built without a subarray. */
export function textBetween(bytes: Uint8Array, from: number, to: number): string {
  const length = to - from;
  if (length <= 8) return shortText(bytes, from, length);
  if (length <= 18) return middlingText(bytes, from, length);
  return textOfBytes(bytes.subarray(from, to));
}

/**
 * Text of up to eight bytes. Keys are short and converted very often. Separate arguments take half the time of a call
 * with a list.
 */
function shortText(b: Uint8Array, at: number, length: number): string {
  switch (length) {
    case 0:
      return "";
    case 1:
      return textOfCodes(b[at]);
    case 2:
      return textOfCodes(b[at], b[at + 1]);
    case 3:
      return textOfCodes(b[at], b[at + 1], b[at + 2]);
    case 4:
      return textOfCodes(b[at], b[at + 1], b[at + 2], b[at + 3]);
    case 5:
      return textOfCodes(b[at], b[at + 1], b[at + 2], b[at + 3], b[at + 4]);
    case 6:
      return textOfCodes(b[at], b[at + 1], b[at + 2], b[at + 3], b[at + 4], b[at + 5]);
    case 7:
      return textOfCodes(b[at], b[at + 1], b[at + 2], b[at + 3], b[at + 4], b[at + 5], b[at + 6]);
    default:
      return textOfCodes(b[at], b[at + 1], b[at + 2], b[at + 3], b[at + 4], b[at + 5], b[at + 6], b[at + 7]);
  }
}

/** The callers read only positions that exist. */
const textOfCodes = String.fromCharCode as (...codes: (number | undefined)[]) => string;

/**
 * Text of 9 to 18 bytes: most keys, and revisions. Built in one call, because V8 stores a concatenation as a tree that
 * every Map look-up must first flatten, which takes twice as long.
 */
function middlingText(bytes: Uint8Array, from: number, length: number): string {
  const at = (offset: number): number => bytes[from + offset] as number;
  const [a, b, c, d, e, f, g, h, i] = [at(0), at(1), at(2), at(3), at(4), at(5), at(6), at(7), at(8)];
  switch (length) {
    case 9:
      return String.fromCharCode(a, b, c, d, e, f, g, h, i);
    case 10:
      return String.fromCharCode(a, b, c, d, e, f, g, h, i, at(9));
    case 11:
      return String.fromCharCode(a, b, c, d, e, f, g, h, i, at(9), at(10));
    case 12:
      return String.fromCharCode(a, b, c, d, e, f, g, h, i, at(9), at(10), at(11));
    case 13:
      return String.fromCharCode(a, b, c, d, e, f, g, h, i, at(9), at(10), at(11), at(12));
    case 14:
      return String.fromCharCode(a, b, c, d, e, f, g, h, i, at(9), at(10), at(11), at(12), at(13));
    case 15:
      return String.fromCharCode(a, b, c, d, e, f, g, h, i, at(9), at(10), at(11), at(12), at(13), at(14));
    default:
      return longestMiddlingText(bytes, from, length);
  }
}

/** Text of 16 to 18 bytes. */
function longestMiddlingText(bytes: Uint8Array, from: number, length: number): string {
  const at = (offset: number): number => bytes[from + offset] as number;
  const [a, b, c, d, e, f, g, h] = [at(0), at(1), at(2), at(3), at(4), at(5), at(6), at(7)];
  const [i, j, k, l, m, n, o, p] = [at(8), at(9), at(10), at(11), at(12), at(13), at(14), at(15)];
  if (length === 16) return String.fromCharCode(a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p);
  if (length === 17) return String.fromCharCode(a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, at(16));
  return String.fromCharCode(a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, at(16), at(17));
}

/** Inverse of {@link textOfBytes}. */
export function bytesOfText(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  for (let position = 0; position < text.length; position++) bytes[position] = text.charCodeAt(position);
  return bytes;
}

const nonAscii = /[\u0080-\uffff]/;

/** UTF-8 bytes of a string. Lone surrogates become U+FFFD. */
export function utf8Encode(text: string): Uint8Array {
  if (!nonAscii.test(text)) return bytesOfText(text);
  const bytes: number[] = [];
  for (const character of text) {
    let point = character.codePointAt(0) as number;
    if (point >= 0xd800 && point <= 0xdfff) point = 0xfffd;
    if (point < 0x80) bytes.push(point);
    else if (point < 0x800) bytes.push(0xc0 | (point >> 6), 0x80 | (point & 63));
    else if (point < 0x10000) bytes.push(0xe0 | (point >> 12), 0x80 | ((point >> 6) & 63), 0x80 | (point & 63));
    else {
      bytes.push(0xf0 | (point >> 18), 0x80 | ((point >> 12) & 63), 0x80 | ((point >> 6) & 63), 0x80 | (point & 63));
    }
  }
  return new Uint8Array(bytes);
}

/** String of UTF-8 bytes. Malformed sequences become U+FFFD. */
export function utf8Decode(bytes: Uint8Array): string {
  if (isAscii(bytes)) return textOfBytes(bytes);
  let text = "";
  for (let position = 0; position < bytes.length;) {
    const length = utf8Length(bytes, position);
    text += length === 0 ? "\ufffd" : String.fromCodePoint(codePointOf(bytes, position, length));
    position += Math.max(1, length);
  }
  return text;
}

function isAscii(bytes: Uint8Array): boolean {
  for (let position = 0; position < bytes.length; position++) if ((bytes[position] as number) >= 0x80) return false;
  return true;
}

/** Length in bytes of the UTF-8 character at this position; 0 if the bytes there are malformed. */
export function utf8Length(bytes: Uint8Array, position: number): number {
  const first = bytes[position] as number;
  if (first < 0x80) return 1;
  const length = first < 0xc2 ? 0 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : first < 0xf5 ? 4 : 0;
  if (length === 0 || position + length > bytes.length) return 0;
  for (let next = 1; next < length; next++) if (((bytes[position + next] as number) & 0xc0) !== 0x80) return 0;
  const point = codePointOf(bytes, position, length);
  const least = length === 3 ? 0x800 : length === 4 ? 0x10000 : 0;
  return point < least || point > 0x10ffff || (point >= 0xd800 && point <= 0xdfff) ? 0 : length;
}

/** The character of `length` valid UTF-8 bytes. */
export function codePointOf(bytes: Uint8Array, position: number, length: number): number {
  let point = bytes[position] as number;
  if (length > 1) point &= 0x7f >> length;
  for (let next = 1; next < length; next++) point = (point << 6) | ((bytes[position + next] as number) & 63);
  return point;
}
