/*
 * Reads EDN, the data format of Clojure: values, comments, and the lines at which they begin. Numbers, keywords, symbols
 * and characters keep their text, so that no digit of a large number is lost. Tags are ignored.
 *
 * Source: the EDN specification, https://github.com/edn-format/edn.
 */
import { unreachable } from "../../../core/index.ts";
import { FormatError, shorten } from "./format.ts";

export type EdnValue =
  | { readonly type: "string"; readonly text: string }
  /** A number, keyword, symbol or character, also nil, true and false. */
  | { readonly type: "atom"; readonly text: string }
  | { readonly type: "list"; readonly items: readonly EdnValue[]; readonly open: "[" | "(" | "#{" }
  /** By {@link ednText} of the key. */
  | { readonly type: "map"; readonly entries: ReadonlyMap<string, EdnValue> };

export interface EdnForm {
  readonly line: number;
  readonly value: EdnValue;
}

/**
 * Yields the elements of a file: all values, or the elements of its only vector or list.
 *
 * @throws FormatError
 */
export function* ednElements(text: string): Generator<EdnForm> {
  const reader = new EdnReader(text, 1);
  const close = reader.enterList();
  for (let form = reader.next(close); form !== undefined; form = reader.next(close)) yield form;
  if (close === undefined) return;
  const after = reader.next(undefined);
  if (after !== undefined) throw new FormatError(after.line, "the file to end after its first vector");
}

/** Returns the first value of a text that is part of a line. @throws FormatError */
export function ednValue(text: string, line: number): EdnValue {
  const form = new EdnReader(text, line).next(undefined);
  if (form === undefined) throw new FormatError(line, "a value");
  return form.value;
}

/** Returns the value as EDN. Equal values have equal texts if their maps and sets have the same order. */
export function ednText(value: EdnValue): string {
  switch (value.type) {
    case "string":
      return JSON.stringify(value.text);
    case "atom":
      return value.text;
    case "list":
      return `${value.open}${value.items.map(ednText).join(" ")}${closing[value.open]}`;
    case "map":
      return `{${[...value.entries].map(([key, inner]) => `${key} ${ednText(inner)}`).join(", ")}}`;
    default:
      return unreachable(value);
  }
}

const closing = { "[": "]", "(": ")", "#{": "}", "{": "}" } as const;
type Open = keyof typeof closing;

const blank = /(?:[\s,]+|;[^\n]*)*/y;
const stringToken = /"([^"\\]*(?:\\[\s\S][^"\\]*)*)"/y;
const atomToken = /\\(?:[a-z]+|u[0-9a-fA-F]{4}|[\s\S])|[^\s,;"()[\]{}\\]+/y;
const escapes: { readonly [letter: string]: string } = { t: "\t", r: "\r", n: "\n", b: "\b", f: "\f" };
const depthMax = 100;

class EdnReader {
  readonly #text: string;
  #at = 0;
  /** The line that ends at `#lineEnd`; −1 in the last line. Both advance together, so that each line is scanned once. */
  #line: number;
  #lineEnd: number;
  #depth = 0;

  constructor(text: string, line: number) {
    this.#text = text;
    this.#line = line;
    this.#lineEnd = text.indexOf("\n");
  }

  /** Enters a vector or list if the text begins with one. Returns what ends it. */
  enterList(): string | undefined {
    this.#match(blank);
    const open = this.#text[this.#at];
    if (open !== "[" && open !== "(") return undefined;
    this.#at++;
    return closing[open];
  }

  /** Returns the next value, or undefined at `close`, or at the end of the text if `close` is undefined. */
  next(close: string | undefined): EdnForm | undefined {
    for (;;) {
      this.#match(blank);
      const line = this.#lineNow();
      const first = this.#text[this.#at];
      if (first === undefined) {
        if (close === undefined) return undefined;
        throw new FormatError(line, `"${close}", but the file ends`, line);
      }
      if (first === close) {
        this.#at++;
        return undefined;
      }
      if (!this.#text.startsWith("#_", this.#at)) return { line, value: this.#value(first, line) };
      this.#at += 2;
      if (this.next(undefined) === undefined) throw new FormatError(line, "a value after #_");
    }
  }

  #value(first: string, line: number): EdnValue {
    if (first === '"') return { type: "string", text: this.#string(line) };
    if (first === "[" || first === "(" || first === "{") return this.#collection(first, line);
    if (first === "#") {
      if (this.#text[this.#at + 1] === "{") return this.#collection("#{", line);
      this.#match(atomToken);
      const tagged = this.next(undefined);
      if (tagged === undefined) throw new FormatError(line, "a value after a tag", line);
      return tagged.value;
    }
    const text = this.#match(atomToken)?.[0];
    if (text === undefined)
      throw new FormatError(line, `a value, got ${shorten(this.#text.slice(this.#at, this.#at + 80))}`);
    return { type: "atom", text: /^[+-]?\d+N?$/.test(text) ? text.replace(/^\+|N$/g, "") : text };
  }

  #collection(open: Open, line: number): EdnValue {
    this.#at += open.length;
    if (++this.#depth > depthMax) throw new FormatError(line, `at most ${depthMax} levels of brackets`);
    const items: EdnValue[] = [];
    for (let form = this.next(closing[open]); form !== undefined; form = this.next(closing[open]))
      items.push(form.value);
    this.#depth--;
    if (open !== "{") return { type: "list", items, open };
    const entries = new Map<string, EdnValue>();
    for (let at = 0; at < items.length; at += 2) {
      const [key, value] = [items[at], items[at + 1]];
      if (key === undefined || value === undefined) throw new FormatError(line, "a value for every key of the map");
      entries.set(ednText(key), value);
    }
    return { type: "map", entries };
  }

  #string(line: number): string {
    const found = this.#match(stringToken)?.[1];
    if (found === undefined) throw new FormatError(line, "the end of the string", line);
    return found.replace(/\\(?:u([0-9a-fA-F]{4})|([\s\S]))/g, (_all, code: string | undefined, letter: string) =>
      code === undefined ? (escapes[letter] ?? letter) : String.fromCharCode(Number.parseInt(code, 16)),
    );
  }

  #match(token: RegExp): RegExpExecArray | undefined {
    token.lastIndex = this.#at;
    const found = token.exec(this.#text) ?? undefined;
    if (found !== undefined) this.#at = token.lastIndex;
    return found;
  }

  #lineNow(): number {
    while (this.#lineEnd >= 0 && this.#lineEnd < this.#at) {
      this.#line++;
      this.#lineEnd = this.#text.indexOf("\n", this.#lineEnd + 1);
    }
    return this.#line;
  }
}
