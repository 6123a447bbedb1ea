/*
 * Texts that can contain any bytes. Keys and values are bytes, but Node decodes arguments as UTF-8 and replaces invalid
 * bytes, so that different keys would become the same one. A raw text keeps an invalid byte 0xNN as the lone surrogate
 * U+DCNN, which valid UTF-8 never contains.
 */
import { isUtf8 } from "node:buffer";
import { readFileSync } from "node:fs";
import { badArguments } from "./failure.ts";

export function rawText(bytes: Uint8Array): string {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  const text = buffer.toString();
  if (!text.includes("\ufffd")) return text;
  let raw = "";
  for (let at = 0; at < buffer.length;) {
    const length = characterBytes(buffer, at);
    raw += length === 0 ? String.fromCharCode(0xdc00 + (buffer[at] ?? 0)) : buffer.toString("utf8", at, at + length);
    at += Math.max(length, 1);
  }
  return raw;
}

/** Inverse of {@link rawText}. */
export function bytesOf(text: string): Buffer {
  if (isPlain(text)) return Buffer.from(text);
  // With a group, every second piece is an invalid byte.
  const pieces = text.split(/([\udc80-\udcff])/u);
  return Buffer.concat(
    pieces.map((piece, position) =>
      position % 2 === 0 ? Buffer.from(piece) : Buffer.from([piece.charCodeAt(0) - 0xdc00]),
    ),
  );
}

/** Whether the text is valid UTF-8. */
export const isPlain = (text: string): boolean => !/[\udc80-\udcff]/u.test(text);

/** @throws CtlError for a text with invalid bytes, which names of users and files and words of a command cannot have */
export function plain(text: string): string {
  if (isPlain(text)) return text;
  throw badArguments(`${JSON.stringify(text)} contains bytes that are not UTF-8; only keys and values can have them`);
}

/**
 * Restores the bytes of arguments that Node could not decode.
 *
 * @param argv the last arguments of this process
 * @throws CtlError if the system does not show the original bytes
 */
export function originalArguments(argv: readonly string[], commandLine = ownCommandLine): readonly string[] {
  if (!argv.some((word) => word.includes("\ufffd"))) return argv;
  const written = commandLine();
  const offset = written.length - argv.length;
  return argv.map((word, position) => {
    if (!word.includes("\ufffd")) return word;
    const bytes = written[offset + position];
    if (bytes !== undefined && bytes.toString() === word) return rawText(bytes);
    throw badArguments(
      `argument ${position + 1} contains bytes that are not UTF-8, and this system does not show them; use txn, which reads "\\xff"`,
    );
  });
}

/** The arguments of this process as bytes; empty where Linux's /proc is not available. */
function ownCommandLine(): readonly Buffer[] {
  try {
    const words = readFileSync("/proc/self/cmdline", "latin1").replace(/\0$/, "").split("\0");
    return words.map((word) => Buffer.from(word, "latin1"));
  } catch {
    return [];
  }
}

/** Length of the UTF-8 character at this position; 0 if there is none. */
export function characterBytes(buffer: Buffer, at: number): number {
  const first = buffer[at] ?? 0;
  const length = first < 0x80 ? 1 : first >= 0xf0 ? 4 : first >= 0xe0 ? 3 : first >= 0xc2 ? 2 : 0;
  return isUtf8(buffer.subarray(at, at + length)) ? length : 0;
}

/** The characters that Go writes as a backslash and one more character. */
export const shortEscapes: { readonly [char: string]: string } = {
  "\x07": "\\a",
  "\b": "\\b",
  "\f": "\\f",
  "\n": "\\n",
  "\r": "\\r",
  "\t": "\\t",
  "\v": "\\v",
  '"': '\\"',
  "\\": "\\\\",
};
