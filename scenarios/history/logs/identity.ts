/*
 * Turns a server's own words into a part of a cause. The result is equal in all runs, folders and worlds, and is safe to
 * print in a terminal.
 */
import { crc32c, utf8Encode } from "../../../core/index.ts";

const escapes: { readonly [character: string]: string } = { "\n": "\\n", "\r": "\\r", "\t": "\\t" };

/** Shows control characters as escapes, so that a message stays on one line and sends no commands to a terminal. */
export const printable = (text: string): string =>
  text.replace(/[\p{Cc}\u2028\u2029\u202a-\u202e\u2066-\u2069]/gu, (character) => {
    const code = character.charCodeAt(0);
    return escapes[character] ?? (code > 0xff ? `\\u${code.toString(16)}` : `\\x${code.toString(16).padStart(2, "0")}`);
  });

/**
 * Marks the cut of a text from which a signature can be made, so that the mask recognizes a piece of a secret there.
 * Unlike "…", it does not count in a signature, because stored signatures lack it.
 */
export const boundMark = "⋯";

/** The beginning of a long line, with {@link boundMark} at the cut. */
export const boundedLine = (line: string, lengthMax: number): string =>
  line.length > lengthMax ? line.slice(0, lengthMax).trimEnd() + boundMark : line;

export const withoutBoundMarks = (text: string): string => text.replaceAll(boundMark, "");

const lengthMax = 200;
const [head, tail] = [/^⋯?(?:[^⋯]⋯*){120}/, /(?:[^⋯]⋯*){60}$/];

/** Returns the text in printable form. A long one loses its middle, and a checksum keeps it apart from similar ones. */
export function exactIdentityOf(text: string): string {
  const plain = withoutBoundMarks(text);
  if (plain.length <= lengthMax) return printable(text);
  const checksum = crc32c(utf8Encode(plain)).toString(16);
  const [start = "", end = ""] = [head.exec(text)?.[0], tail.exec(text.slice(-lengthMax))?.[0]];
  // A cut can split a surrogate pair.
  return printable(`${start} …${checksum}… ${end}`).replace(/\p{Cs}/gu, "");
}

/** As {@link exactIdentityOf}, without the times, paths, lines, addresses and numbers in which two runs differ. */
export const identityOf = (message: string): string =>
  exactIdentityOf(
    message
      .replace(sourceLine, "")
      .replace(/[^\s"'`=(),;[\]{}<>⋯]+/g, withoutPath)
      .replace(/\b[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}\b|\b[A-Z][a-z]{2} (?:[A-Z][a-z]{2} +\d| ?\d\d? \d\d:)/g, "0")
      .replace(/\w+/g, (word, at: number, text: string) =>
        isValue(word, text.slice(Math.max(0, at - 12), at)) ? "N" : word,
      )
      .replace(/(?:\[::N?\]:|(?<!\w)-)?\bN(?:[nµm]?s)?(?:(?:[-+.,:/]|,? )N(?:[nµm]?s)?)*\b/g, "N")
      .replace(/\s+/g, " ")
      .replaceAll(" ⋯", boundMark)
      .trim(),
  );

const sourceLine = /(?<!\S)(?:at )?\S+\.(?:go|rs|cc?|cpp|h|py|java|[cm]?[jt]s):\d+(?::\d+)?:?/g;

/** Keeps the name of a file, because two bugs often differ only in the file that they cannot read. */
function withoutPath(word: string): string {
  if (!/^(?:\.{0,2}\/|\w+:\/\/)\S|\/.*\/|\/.*\.\w/.test(word)) return word;
  const [, name = "", end = ""] = /([^/]*?)\/?([.:]?)$/.exec(word) ?? [];
  // The worlds have different names for the directory of a node.
  const isDirectory = name === "data" || (name.match(/\w+/g) ?? []).every((part) => /\d/.test(part));
  return `${isDirectory ? "PATH" : name}${end}`;
}

const nameWithDigits = /^(?:crc|sha|md|utf|u?int|float|base|ipv|http|x)\d{1,3}c?$/i;
const beforeConstant = /\b(?:errno|error|code|status|signal|invariant|assert|assertion|check|rule)[ =:#]{1,2}$/i;

/** The numbers in "errno 28" and "invariant 2" are no values: they name the error. */
const isValue = (word: string, before: string): boolean =>
  /\d/.test(word) && !nameWithDigits.test(word) && !(/^\d{1,4}$/.test(word) && beforeConstant.test(before));

export const wordsMax = 6;

/** The first plain words of a line, which stand for its place in the code. Times, ids and addresses have other characters. */
export const wordsOf = (line: string): string =>
  (line.match(/(?<![\w./-])[A-Za-z][a-z]{2,}(?![\w/-])/g) ?? []).slice(0, wordsMax).join(" ");
