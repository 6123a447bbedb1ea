/*
 * Reads values as Clojure prints them: EDN, and the forms of Clojure's own reader that appear in histories, such as
 * ##NaN, #object[…], #"regex", #'var, #:namespace{…} and ^metadata. It evaluates nothing.
 *
 * Source: the EDN specification, https://github.com/edn-format/edn, and the reference of Clojure's reader.
 */
import { nestingMax } from "../../../core/text.ts";
import { canonicalTagged, unescaped } from "./edn-atoms.ts";
import { type CollectionKind, type EdnValue, type EdnValues, nil } from "./edn-values.ts";
import { FormatError, shorten } from "./records.ts";

/** The result of {@link EdnReader.peek} at the end of the text. */
export const endOfText = -1;

const codeOf = (character: string): number => character.charCodeAt(0);
const [lineFeed, space, quote, hash, comma, zero, semicolon, backslash] = [10, 32, 34, 35, 44, 48, 59, 92];
const [openList, closeList, openVector, closeVector, openMap, closeMap] = [40, 41, 91, 93, 123, 125];

/** 1 for the characters that end a token. */
const delimiters = new Uint8Array(128).fill(1, 0, space + 1);
for (const character of '",;()[]{}\\') delimiters[codeOf(character)] = 1;

/** Each method throws a FormatError for invalid text. Its `isTruncated` is true if the text ends too early. */
export class EdnReader {
  line = 1;
  /** Position of the next character. */
  at = 0;
  readonly #values: EdnValues;
  #text = "";
  #end = 0;
  #depth = 0;

  constructor(values: EdnValues) {
    this.#values = values;
  }

  /** Continues with the part [start, end) of another text. */
  begin(text: string, start: number, end: number): void {
    this.#text = text;
    this.at = start;
    this.#end = end;
    this.#depth = 0;
    this.#values.abandon();
  }

  /** Passes over blanks, comments and discarded values. Returns the code of the next character. */
  peek(): number {
    const text = this.#text;
    for (; this.at < this.#end; this.at++) {
      const code = text.charCodeAt(this.at);
      if (code === lineFeed) this.line++;
      else if (code === semicolon) this.#passComment();
      else if (code === hash && text[this.at + 1] === "_") this.#passDiscarded();
      else if (code > space && code !== comma) return code;
    }
    return endOfText;
  }

  /** Returns true if a value follows. Otherwise it passes over the closing bracket, which must be there. */
  hasItem(close: number): boolean {
    const code = this.peek();
    if (code === endOfText)
      throw new FormatError(this.line, `"${String.fromCharCode(close)}", but the file ends`, true);
    if (code === close) this.at++;
    return code !== close;
  }

  /** Reads a keyword, symbol or number as it is spelled. */
  token(): string {
    const start = this.at;
    this.#passToken();
    return this.#text.slice(start, this.at);
  }

  /** @param keeps false: the value is not added to the table, and the result has no meaning */
  value(keeps: boolean): EdnValue {
    const code = this.peek();
    if (code >= zero && code <= zero + 9) return this.#number(keeps);
    switch (code) {
      case endOfText:
        throw new FormatError(this.line, "a value, but the file ends", true);
      case quote:
        return this.#string(keeps);
      case openVector:
        return this.#collection("sequence", closeVector, keeps);
      case openList:
        return this.#collection("sequence", closeList, keeps);
      case openMap:
        return this.#collection("map", closeMap, keeps);
      case hash:
        return this.#dispatch(keeps);
      case backslash:
        return this.#character(keeps);
      default:
        // All other characters begin a prefix or a token.
        return this.#other(keeps);
    }
  }

  /** The rest of the line, for an error. */
  get excerpt(): string {
    return shorten(this.#text.slice(this.at, Math.min(this.#end, this.at + 80)).split("\n")[0] ?? "");
  }

  /** Small integers are the most frequent values, and need no text. */
  #number(keeps: boolean): EdnValue {
    const start = this.at;
    this.#passToken();
    if (!keeps) return nil;
    const length = this.at - start;
    let value = length > 9 || (length > 1 && this.#text.charCodeAt(start) === zero) ? -1 : 0;
    for (let at = start; at < this.at && value >= 0; at++) {
      const digit = this.#text.charCodeAt(at) - zero;
      value = digit >= 0 && digit <= 9 ? value * 10 + digit : -1;
    }
    return value >= 0 ? value : this.#values.atom(this.#text.slice(start, this.at));
  }

  #other(keeps: boolean): EdnValue {
    const first = this.#text.charAt(this.at);
    if (first === "^" || first === "'" || first === "@" || first === "`" || first === "~") {
      this.at++;
      if (first !== "^") return this.#tagged(first, keeps);
      // Metadata is no part of a value.
      this.#nested(false);
      return this.#nested(keeps);
    }
    const token = this.token();
    if (token === "") throw new FormatError(this.line, `a value, got ${this.excerpt}`);
    return keeps ? this.#values.atom(token) : nil;
  }

  #dispatch(keeps: boolean): EdnValue {
    const second = this.#text.charAt(this.at + 1);
    if (second === "{") {
      this.at++;
      return this.#collection("set", closeMap, keeps);
    }
    if (second === "<") return this.#unreadable(keeps);
    const token = this.token();
    if (second === "#" || second === "'") return keeps ? this.#values.atom(token) : nil;
    if (second !== ":") return this.#tagged(token, keeps);
    const map = this.#nested(keeps);
    return keeps ? this.#inNamespace(token.slice(2), map) : nil;
  }

  #tagged(tag: string, keeps: boolean): EdnValue {
    const values = this.#values;
    const inner = this.#nested(keeps);
    if (!keeps) return nil;
    // Libraries print ordered and sorted collections with a tag, and these equal plain ones.
    if (/^#(?:ordered|sorted|linked|avl)\b/.test(tag) && values.kindOf(inner) !== "sequence") return inner;
    const text = values.stringOf(inner);
    const start = values.open("tagged");
    values.push(values.atom(tag));
    values.push(text === undefined ? inner : values.string(canonicalTagged(tag, text)));
    return values.close(start);
  }

  /** Old releases of Clojure print an object as #<Class text>. It becomes the symbol #object. */
  #unreadable(keeps: boolean): EdnValue {
    for (let depth = 0; this.at < this.#end;) {
      const character = this.#text[this.at++];
      if (character === "\n") this.line++;
      else if (character === "<") depth++;
      else if (character === ">" && --depth === 0) return keeps ? this.#values.atom("#object") : nil;
    }
    throw new FormatError(this.line, '">", but the file ends', true);
  }

  /** #:a{:b 1, :_/c 2} is {:a/b 1, :c 2}. */
  #inNamespace(namespace: string, map: EdnValue): EdnValue {
    const values = this.#values;
    if (values.kindOf(map) !== "map") throw new FormatError(this.line, `a map after #:${namespace}`);
    const start = values.open("map");
    for (const [index, item] of values.itemsOf(map).entries()) {
      const name = index % 2 === 0 && values.kindOf(item) === "atom" ? values.text(item) : "";
      const full = name.includes("/") ? name.replace(/^:_\//, ":") : name.replace(/^:/, `:${namespace}/`);
      values.push(name.startsWith(":") ? values.atom(full) : item);
    }
    return values.close(start);
  }

  #collection(kind: CollectionKind, close: number, keeps: boolean): EdnValue {
    const { line } = this;
    const start = keeps ? this.#values.open(kind) : 0;
    let count = 0;
    for (this.at++; this.hasItem(close); count++) {
      const item = this.#nested(keeps);
      if (keeps) this.#values.push(item);
    }
    if (!keeps) return nil;
    if (kind === "map" && count % 2 === 1) throw new FormatError(line, "a value for every key of the map");
    return this.#values.close(start);
  }

  #nested(keeps: boolean): EdnValue {
    if (++this.#depth >= nestingMax) throw new FormatError(this.line, `at most ${nestingMax} levels of brackets`);
    const value = this.value(keeps);
    this.#depth--;
    return value;
  }

  #string(keeps: boolean): EdnValue {
    const [text, start, line] = [this.#text, this.at + 1, this.line];
    let hasEscapes = false;
    for (let at = start; at < this.#end; at++) {
      const code = text.charCodeAt(at);
      if (code === lineFeed) this.line++;
      else if (code === backslash) {
        hasEscapes = true;
        at++;
      } else if (code === quote) {
        this.at = at + 1;
        if (!keeps) return nil;
        return this.#values.string(hasEscapes ? unescaped(text.slice(start, at)) : text.slice(start, at));
      }
    }
    throw new FormatError(line, "the end of the string", true);
  }

  /** The first character after the backslash belongs to the token, even if it is a delimiter. */
  #character(keeps: boolean): EdnValue {
    const start = this.at;
    this.at = Math.min(start + 2, this.#end);
    this.#passToken();
    return keeps ? this.#values.atom(this.#text.slice(start, this.at)) : nil;
  }

  #passToken(): void {
    const [text, end] = [this.#text, this.#end];
    let { at } = this;
    for (; at < end; at++) {
      const code = text.charCodeAt(at);
      if (code < 128 && delimiters[code] === 1) break;
    }
    this.at = at;
  }

  /** Stops at the last character of the comment. */
  #passComment(): void {
    const lineEnd = this.#text.indexOf("\n", this.at);
    this.at = (lineEnd < 0 ? this.#end : Math.min(lineEnd, this.#end)) - 1;
  }

  /** Stops at the last character of the value after #_. */
  #passDiscarded(): void {
    this.at += 2;
    this.#nested(false);
    this.at--;
  }
}
