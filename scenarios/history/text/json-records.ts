/*
 * Reads the JSON objects of a text. The text has one object a line, or it is one array (`jq -s`), or its objects extend
 * over several lines (`jq .`).
 */
import { nestingMax, tooDeepAt } from "../../../core/text.ts";
import { isRecord } from "../../shape.ts";
import { FormatError, type RecordReader, shorten } from "./records.ts";

export type Fields = { readonly [name: string]: unknown };

/** Receives each object, its first line and its text. @throws FormatError */
export type JsonSink = (fields: Fields, line: number, text: string) => void;

const [lineFeed, space, quote, comma, backslash] = [10, 32, 34, 44, 92];
const [openBracket, closeBracket, openBrace, closeBrace] = [91, 93, 123, 125];

export class JsonRecords implements RecordReader {
  line = 1;
  readonly #sink: JsonSink;
  #isInArray = false;
  /** True if the first object fills a line outside an array. An unclosed line is then damaged, and not continued. */
  #isOneALine: boolean | undefined;
  /** False after a line that was not exactly one object. */
  #triesLines = true;

  constructor(sink: JsonSink) {
    this.#sink = sink;
  }

  read(text: string, isLast: boolean): number {
    let at = 0;
    while (at < text.length) {
      const code = text.charCodeAt(at);
      if (code === lineFeed) this.line++;
      else if (code === (this.#isInArray ? closeBracket : openBracket)) this.#isInArray = !this.#isInArray;
      else if (code > space && code !== comma) {
        const end = this.#readLine(text, at) ?? this.#readValue(text, at, isLast);
        if (end === undefined) return at;
        at = end - 1;
      }
      at++;
    }
    if (isLast && this.#isInArray) throw new FormatError(this.line, '"]", but the file ends', true);
    return at;
  }

  /** Reads an object that fills the rest of its line, without a scan. Returns its end. */
  #readLine(text: string, start: number): number | undefined {
    if (!this.#triesLines) return undefined;
    let end = text.indexOf("\n", start);
    if (end < 0) {
      if (this.#isInArray) this.#triesLines = false;
      return undefined;
    }
    while (end > start && (text.charCodeAt(end - 1) <= space || text.charCodeAt(end - 1) === comma)) end--;
    const record = text.slice(start, end);
    const fields = this.#parse(record);
    this.#isOneALine ??= fields !== undefined && !this.#isInArray;
    this.#triesLines = fields !== undefined;
    if (fields === undefined) return undefined;
    this.#sink(fields, this.line, record);
    return end;
  }

  /** Reads up to the bracket that closes the value. Returns its end, or undefined if more text is needed. */
  #readValue(text: string, start: number, isLast: boolean): number | undefined {
    const end = endOfValue(text, start, this.#isOneALine === true);
    if (end === undefined && !isLast) return undefined;
    const record = text.slice(start, end);
    const fields = this.#parse(record);
    if (end === undefined || fields === undefined) {
      const isTruncated = record.startsWith("{") && !record.trimEnd().endsWith("}") && text.slice(end).trim() === "";
      const isCut = isTruncated || end === undefined;
      throw new FormatError(this.line, `a JSON object, got ${shorten(record)}${isCut ? "" : flawOf(record)}`, isCut);
    }
    this.#sink(fields, this.line, record);
    for (let at = record.indexOf("\n"); at >= 0; at = record.indexOf("\n", at + 1)) this.line++;
    return end;
  }

  /** Returns undefined if the text is not one object. */
  #parse(record: string): Fields | undefined {
    if (tooDeepAt(record) !== undefined) throw new FormatError(this.line, `at most ${nestingMax} levels of brackets`);
    try {
      const value: unknown = JSON.parse(record);
      return isRecord(value) ? value : undefined;
    } catch (error) {
      if (error instanceof SyntaxError) return undefined;
      throw error;
    }
  }
}

/** Whether the line begins an object, and ends before the bracket that closes it. */
export const isUnclosedObject = (line: string): boolean =>
  line.startsWith("{") && endOfValue(line, 0, true) === undefined;

/** Returns the position after the value, or that of a line end which cannot be part of it. Undefined: the text ends. */
function endOfValue(text: string, start: number, isOneALine: boolean): number | undefined {
  let depth = 0;
  let isInString = false;
  for (let at = start; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code === lineFeed && (isOneALine || isInString || depth === 0)) return at;
    if (code === quote) isInString = !isInString;
    else if (isInString) at += code === backslash ? 1 : 0;
    else if (code === openBrace || code === openBracket) depth++;
    else if ((code === closeBrace || code === closeBracket) && --depth <= 0) return at + 1;
  }
  return undefined;
}

/** Parses an object again so that integers which a number cannot represent become decimal strings. */
export function withExactIntegers(fields: Fields, text: string): Fields {
  if (!/\d{16}/.test(text)) return fields;
  const quoted = (token: string) =>
    /^-?\d+$/.test(token) && !Number.isSafeInteger(Number(token)) ? `"${token}"` : token;
  return JSON.parse(text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g, quoted));
}

/** Names the usual mistakes of a program that writes JSON, because the excerpt of a long record may not reach them. */
function flawOf(record: string): string {
  const bare = record.replace(/"(?:[^"\\]|\\.)*"/g, '""');
  const [word] = /\b(?:NaN|Infinity|undefined|None|True|False)\b/.exec(bare) ?? [];
  if (word !== undefined) return `; it has ${word}, which JSON does not allow`;
  return /,\s*[\]}]/.test(bare) ? "; remove the comma before its closing bracket" : "";
}
