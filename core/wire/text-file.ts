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

/**
 * Returns the text with LF line ends and without a byte order mark.
 *
 * @param file its name, for errors
 * @param gunzip decompresses gzip data; it throws if they are damaged or longer than `textBytesMax`
 */
export function decodeText(file: string, bytes: Uint8Array, gunzip: (bytes: Uint8Array) => Uint8Array): DecodedText {
  let plain = bytes;
  if (bytes[0] === 0x1f && bytes[1] === 0x8b) {
    try {
      plain = gunzip(bytes);
    } catch (error) {
      const reason = messageOf(error);
      return { ok: false, error: `${file}: cannot be decompressed: ${reason}; copy the whole file again` };
    }
  }
  if (plain.length > textBytesMax) {
    return { ok: false, error: `${file}: has ${plain.length} bytes; the maximum is ${textBytesMax}` };
  }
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
  for (let position = hasMark ? 3 : 0; position < bytes.length; ) {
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
function utf16Order(bytes: Uint8Array): ByteOrder | undefined {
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
