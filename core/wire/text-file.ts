/*
 * Decodes text files that users edit and save: UTF-8 or UTF-16, with or without a byte order mark, with LF or CR LF,
 * possibly compressed with gzip. Invalid bytes are reported with their place. They are never replaced, because a plan,
 * a key or a password would silently become another one.
 */

import { codePointOf, textOfBytes, utf8Length } from "../bytes/bytes.ts";
import { messageOf } from "../text.ts";

export type DecodedText =
  | { readonly ok: true; readonly text: string }
  /** `error` begins with file, line and column, and names the remedy. */
  | { readonly ok: false; readonly error: string };

/** Longest text in bytes. V8's strings cannot be much longer. */
export const textBytesMax: number = 512 * 1024 * 1024 - 1024;

/** How a program reads files. The core has no access to them itself. */
export interface FileAccess {
  /** Reads the next bytes of the file. Returns their number; 0 at its end. */
  read(into: Uint8Array): number;
  /** Throws if the data are damaged, and a RangeError if the result is longer than `bytesMax`. */
  gunzip(bytes: Uint8Array, bytesMax: number): Uint8Array;
}

/** The error for a file of more than `bytesMax`. */
export const tooLargeText = (file: string, bytesMax: number): string =>
  `${file} is too large: the limit for this kind of file is ${Math.round(bytesMax / 2 ** 20)} MiB; check that it is the right file`;

/** Returns undefined as soon as the file has more than `bytesMax`, so that a device or a pipe without an end is no danger. */
export function readUpTo(read: FileAccess["read"], bytesMax: number): Uint8Array | undefined {
  let bytes = new Uint8Array(65_536);
  let length = 0;
  for (let count = read(bytes); count > 0; count = read(bytes.subarray(length))) {
    length += count;
    if (length > bytesMax) return undefined;
    if (length < bytes.length) continue;
    const larger = new Uint8Array(Math.min(8 * length, bytesMax + 1));
    larger.set(bytes);
    bytes = larger;
  }
  return bytes.subarray(0, length);
}

/** Reads a file of at most `bytesMax`, before and after decompression, and decodes it as {@link decodeText} does. */
export function readDecoded(file: string, { read, gunzip }: FileAccess, bytesMax: number): DecodedText {
  const bytes = readUpTo(read, bytesMax);
  return bytes === undefined
    ? { ok: false, error: tooLargeText(file, bytesMax) }
    : decodeText(file, bytes, gunzip, bytesMax);
}

/**
 * Returns the text with LF line ends and without a byte order mark.
 *
 * @param file its name, for errors
 */
export function decodeText(
  file: string,
  bytes: Uint8Array,
  gunzip: FileAccess["gunzip"],
  bytesMax: number = textBytesMax,
): DecodedText {
  let plain = bytes;
  if (bytes[0] === 0x1f && bytes[1] === 0x8b) {
    try {
      plain = gunzip(bytes, bytesMax);
    } catch (error) {
      if (error instanceof RangeError) return { ok: false, error: tooLargeText(file, bytesMax) };
      return { ok: false, error: `${file}: cannot be decompressed: ${messageOf(error)}; copy the whole file again` };
    }
  }
  if (plain.length > bytesMax) return { ok: false, error: tooLargeText(file, bytesMax) };
  const order = utf16Order(plain);
  const decoded = order === undefined ? fromUtf8(plain) : fromUtf16(plain, order);
  if (decoded.problem !== undefined) {
    const line = decoded.text.split("\n").length;
    const column = decoded.text.length - decoded.text.lastIndexOf("\n");
    return { ok: false, error: `${file}:${line}:${column}: ${decoded.problem}; save the file as UTF-8` };
  }
  return { ok: true, text: withLineFeeds(decoded.text) };
}

/** Replaces CR LF. Replaces CR alone only in a text without LF, where it must be the line end. */
function withLineFeeds(text: string): string {
  if (!text.includes("\r")) return text;
  return text.includes("\n") ? text.replaceAll("\r\n", "\n") : text.replaceAll("\r", "\n");
}

/** The text up to the first invalid byte, and what is wrong there. */
interface Decoded {
  readonly text: string;
  readonly problem?: string;
}

function fromUtf8(bytes: Uint8Array): Decoded {
  const hasMark = bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf;
  let text = "";
  for (let position = hasMark ? 3 : 0; position < bytes.length;) {
    let end = position;
    while (end < bytes.length && (bytes[end] as number) < 0x80) end++;
    text += textOfBytes(bytes.subarray(position, end));
    position = end;
    if (position === bytes.length) break;
    const length = utf8Length(bytes, position);
    if (length === 0) return { text, problem: `byte 0x${(bytes[position] as number).toString(16)} is not UTF-8` };
    text += String.fromCodePoint(codePointOf(bytes, position, length));
    position += length;
  }
  return { text };
}

type ByteOrder = "little" | "big";

/**
 * Detects UTF-16 by its byte order mark. Without a mark, a zero byte beside the first character reveals it, because
 * every format that this program reads begins with an ASCII character.
 */
export function utf16Order(bytes: Uint8Array): ByteOrder | undefined {
  const [first, second] = bytes;
  if (first === undefined || second === undefined) return undefined;
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return "little";
  return (first === 0xfe && second === 0xff) || (first === 0 && second !== 0) ? "big" : undefined;
}

function fromUtf16(bytes: Uint8Array, order: ByteOrder): Decoded {
  const units = new Uint16Array(bytes.length >> 1);
  const [low, high] = order === "little" ? [0, 1] : [1, 0];
  for (let unit = 0; unit < units.length; unit++) {
    units[unit] = (bytes[2 * unit + low] as number) | ((bytes[2 * unit + high] as number) << 8);
  }
  const parts: string[] = [];
  for (let start = units[0] === 0xfeff ? 1 : 0; start < units.length; start += 8_192) {
    parts.push(String.fromCharCode(...units.subarray(start, start + 8_192)));
  }
  const text = parts.join("");
  const lone = /[\ud800-\udbff](?![\udc00-\udfff])|(?<![\ud800-\udbff])[\udc00-\udfff]/.exec(text);
  if (lone !== null) return { text: text.slice(0, lone.index), problem: "half a character of UTF-16" };
  return bytes.length % 2 === 1 ? { text, problem: "half a character of UTF-16" } : { text };
}
