/*
 * The formats of history files. A parser corrects nothing: it reports the line and what it expected there.
 */
/** For `reports`, which reads files but does not import `core` directly. */
export { decodeText, textBytesMax } from "../../../core/wire/text-file.ts";

import type { HistoryEvent } from "../../history/history.ts";
import type { IndependentKeys } from "../order/search/independent-keys.ts";
import type { SetHistory } from "../order/sets.ts";

export type FormatName = "faultline" | "kv-jsonl" | "jepsen" | "etcd-robustness";
export const formatNames: readonly FormatName[] = ["faultline", "kv-jsonl", "jepsen", "etcd-robustness"];

/** @returns undefined if there is no such format */
export function formatNamed(name: string): FormatName | undefined {
  // Earlier names of two variants.
  if (name === "porcupine-etcd" || name === "porcupine-kv") return "jepsen";
  return formatNames.find((known) => known === name);
}

/** `open` is the number of calls without a return. */
export type ParsedHistory =
  | { readonly type: "events"; readonly events: readonly HistoryEvent[] }
  /** Registers or texts of another system. The store has no append, for example, so they are checked without it. */
  | { readonly type: "keys"; readonly keys: IndependentKeys; readonly open: number }
  | { readonly type: "sets"; readonly sets: readonly SetHistory[]; readonly calls: number; readonly open: number };

/** The file does not have the expected format. */
export class FormatError extends Error {
  override readonly name = "FormatError";
  /** Starts at 1. */
  readonly line: number;
  /** The last line of a record that ends too early; undefined for other errors. */
  readonly incompleteUntil: number | undefined;

  constructor(line: number, expected: string, incompleteUntil?: number) {
    super(`line ${line}: expected ${expected}`);
    this.line = line;
    this.incompleteUntil = incompleteUntil;
  }
}

/** The file is a valid history of something that no check can judge. */
export class UnsupportedHistory extends Error {
  override readonly name = "UnsupportedHistory";

  constructor(contents: string, remedy: string) {
    super(`contains ${contents}, which cannot be checked; ${remedy}`);
  }
}

/** Returns the lines that are not empty, numbered from 1. */
export function* linesOf(text: string): Generator<{ readonly line: number; readonly text: string }> {
  let line = 0;
  let start = 0;
  while (start < text.length) {
    let end = text.indexOf("\n", start);
    if (end < 0) end = text.length;
    line++;
    const content = text.slice(start, end).trimEnd();
    start = end + 1;
    if (content.trim() !== "") yield { line, text: content };
  }
}

/**
 * Returns the texts of the JSON values in a file, each with its first line. The file has one value a line, or it is one
 * JSON array (`jq -s`), or its values extend over several lines (`jq .`).
 */
export function* jsonTextsOf(text: string): Generator<{ readonly line: number; readonly text: string }> {
  const start = /^\s*(?:\[|\{[ \t]*\n)/.exec(text);
  if (start === null) yield* linesOf(text);
  else yield* valuesOf(text);
}

/** Returns the objects of a JSON array, or those that follow one another without an array. */
function* valuesOf(text: string): Generator<{ readonly line: number; readonly text: string }> {
  const isArray = text.trimStart().startsWith("[");
  const outside = isArray ? 1 : 0;
  let [line, firstLine, start, depth] = [1, 1, -1, 0];
  for (const { index, 0: token } of text.matchAll(/"(?:[^"\\\n]|\\.)*"|[[\]{}\n]|[^\s",[\]{}]+/g)) {
    if (token === "\n") line++;
    else if (token === "[" || token === "{") {
      if (depth === outside) [start, firstLine] = [index, line];
      depth++;
    } else if (token === "]" || token === "}") {
      depth--;
      if (depth === outside && start >= 0) {
        yield { line: firstLine, text: text.slice(start, index + 1) };
        start = -1;
      }
    } else if (depth <= outside) yield { line, text: token };
  }
  // An incomplete value at the end of a truncated file; the parser reports it.
  if (depth > 0) yield { line: start < 0 ? line : firstLine, text: text.slice(Math.max(start, 0)) };
}

export type Fields = { readonly [name: string]: unknown };

/** Parses one line of a JSON Lines file. */
export function parseObject(text: string, line: number): Fields {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    const incompleteUntil = isUnclosed(text) ? line + text.split("\n").length - 1 : undefined;
    throw new FormatError(line, `a JSON object, got ${shorten(text)}`, incompleteUntil);
  }
  if (!isFields(value)) throw new FormatError(line, `a JSON object, got ${shorten(text)}`);
  return value;
}

/** As {@link parseObject}, but integers that a number cannot represent become decimal strings. */
export function parseExactObject(text: string, line: number): Fields {
  if (!/\d{16}/.test(text)) return parseObject(text, line);
  const quoted = (token: string) =>
    /^-?\d+$/.test(token) && !Number.isSafeInteger(Number(token)) ? `"${token}"` : token;
  return parseObject(text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g, quoted), line);
}

function isUnclosed(json: string): boolean {
  const structure = json.replace(/"[^"\\]*(?:\\.[^"\\]*)*"?/g, "");
  return structure.split(/[[{]/).length > structure.split(/[\]}]/).length;
}

export const isFields = (value: unknown): value is Fields =>
  typeof value === "object" && value !== null && !Array.isArray(value);

/** The beginning of a text, in one line. */
export function shorten(text: string): string {
  return (text.length > 60 ? `${text.slice(0, 57)}...` : text).replace(/\n\s*/g, " ");
}
