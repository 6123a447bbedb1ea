/*
 * Converts operands into request fields: ranges, lease ids, member ids, and quoted words.
 */

import { badArguments, CtlError, ctlExit } from "../failure.ts";
import { bytesOf, rawText, shortEscapes } from "../raw-text.ts";

export interface RangeFlags {
  readonly prefix?: boolean;
  readonly fromKey?: boolean;
}

export interface WireRange {
  readonly key: Uint8Array;
  /** Empty: the range is one key. */
  readonly rangeEnd: Uint8Array;
}

const everything = Buffer.from("\0");

/** @throws CtlError when flags and operands contradict each other */
export function rangeOf(key: string, rangeEnd: string | undefined, flags: RangeFlags): WireRange {
  if (flags.prefix === true && flags.fromKey === true)
    throw badArguments("`--prefix` and `--from-key` cannot be set at the same time, choose one");
  if ((flags.prefix === true || flags.fromKey === true) && rangeEnd !== undefined)
    throw badArguments("too many arguments, only accept one argument when `--prefix` or `--from-key` is set");
  const bytes = bytesOf(key);
  if (flags.prefix === true) {
    return bytes.length === 0
      ? { key: everything, rangeEnd: everything }
      : { key: bytes, rangeEnd: afterPrefix(bytes) };
  }
  if (flags.fromKey === true) return { key: bytes.length === 0 ? everything : bytes, rangeEnd: everything };
  return { key: bytes, rangeEnd: bytesOf(rangeEnd ?? "") };
}

/**
 * Returns the first key after all keys with this prefix. If there is none, returns one zero byte, which means no end.
 */
export function afterPrefix(prefix: Uint8Array): Uint8Array {
  for (let length = prefix.length; length > 0; length--) {
    const last = prefix[length - 1] ?? 0;
    if (last === 0xff) continue;
    const end = Uint8Array.from(prefix.subarray(0, length));
    end[length - 1] = last + 1;
    return end;
  }
  return everything;
}

export function leaseIdFrom(hex: string): bigint {
  if (!/^[0-9a-fA-F]{1,16}$/.test(hex)) throw badArguments(`bad lease ID (${hex}), expecting ID in Hex`);
  return BigInt.asIntN(64, BigInt(`0x${hex}`));
}

export function memberIdFrom(hex: string): bigint {
  if (!/^[0-9a-fA-F]{1,16}$/.test(hex)) throw badArguments(`bad member ID arg (${hex}), expecting ID in Hex`);
  return BigInt(`0x${hex}`);
}

/** Parses a whole number from 0 to 10^18 − 1, which fits int64. */
export function countFrom(what: string, text: string): bigint {
  if (!/^\d{1,18}$/.test(text)) throw badArguments(`bad ${what} (${text}), expecting a whole number`);
  return BigInt(text);
}

/** Splits a line into words, as etcdctl does. Words with spaces are in double or single quotes. */
export function wordsOf(line: string): string[] {
  const words = line.match(/"[^"\\]*(?:\\.[^"\\]*)*"|'[^']*'|[^'"\s]\S*[^'"\s]?/g) ?? [];
  return words.map((word) => {
    if (word.startsWith("'")) return word.slice(1, -1);
    return word.startsWith('"') ? unescaped(word.slice(1, -1)) : word;
  });
}

const byEscape = new Map(Object.entries(shortEscapes).map(([character, written]) => [written, character]));

/**
 * Decodes the text between Go's double quotes. `\xff` and `\377` are bytes, not characters.
 *
 * @throws CtlError for an escape that Go does not know
 */
export function unescaped(text: string): string {
  const pieces: Buffer[] = [];
  // V8 stops optimizing after many regular expressions. A `+` then needs stack for each character, and a `*` does not.
  for (const [, hex, octal, short, long, letter, plain] of text.matchAll(
    /\\(?:x([0-9a-fA-F]{2})|([0-3][0-7]{2})|u([0-9a-fA-F]{4})|U([0-9a-fA-F]{8})|(.))|([^\\][^\\]*)/gs,
  )) {
    if (plain !== undefined) pieces.push(bytesOf(plain));
    else if (hex !== undefined) pieces.push(Buffer.from([Number.parseInt(hex, 16)]));
    else if (octal !== undefined) pieces.push(Buffer.from([Number.parseInt(octal, 8)]));
    else if (letter !== undefined) pieces.push(Buffer.from(byEscape.get(`\\${letter}`) ?? unknownEscape(letter)));
    else pieces.push(Buffer.from(characterOf(short ?? long ?? "")));
  }
  return rawText(Buffer.concat(pieces));
}

function characterOf(hex: string): string {
  const point = Number.parseInt(hex, 16);
  if (point > 0x10ffff || (point >= 0xd800 && point <= 0xdfff)) return unknownEscape(`u${hex}`);
  return String.fromCodePoint(point);
}

function unknownEscape(text: string): never {
  throw new CtlError(`invalid syntax: \\${text} is no escape; write a backslash as \\\\`, ctlExit.invalidInput);
}
