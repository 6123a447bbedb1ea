/*
 * A table that gives each EDN value a number, so that values which Clojure calls equal have the same number. A list
 * equals a vector, and the order of a map or set has no meaning. A history then needs four bytes for each value.
 *
 * Source: Clojure's guide "Equality". Unlike there, NaN equals itself: a store that returns the NaN it was given is right.
 */
import { unreachable } from "../../../core/index.ts";
import { isRecord } from "../../shape.ts";
import { IntegerLists } from "../integer-lists.ts";
import { canonicalAtom } from "./edn-atoms.ts";

/** 0 to 2^30 − 1 stand for themselves. Atoms have odd negative numbers, and collections even ones. */
export type EdnValue = number;
export const nil: EdnValue = -1;

const collectionKinds = ["sequence", "set", "map", "tagged"] as const;
/** The items of a map are keys and values in turn. Those of a tagged value are its tag and its value. */
export type CollectionKind = (typeof collectionKinds)[number];
/** "atom": a number, keyword, symbol, character or boolean. */
export type EdnKind = CollectionKind | "nil" | "string" | "atom";

const smallIntegerLimit = 2 ** 30;

export class EdnValues {
  /** The canonical text of each atom. A string is a quote followed by its characters, without escapes. */
  readonly #atoms: string[] = ["nil"];
  readonly #atomNumbers = new Map<string, EdnValue>([["nil", nil]]);
  /** Each list: the kind, then the items. */
  readonly #collections = new IntegerLists();
  /** The items of the collections that are being built. */
  readonly #stack: number[] = [];
  #top = 0;

  /** @param token a number, keyword, symbol or character as a file spells it */
  atom(token: string): EdnValue {
    const known = this.#atomNumbers.get(token);
    if (known !== undefined) return known;
    const text = canonicalAtom(token);
    return /^\d{1,10}$/.test(text) && Number(text) < smallIntegerLimit ? Number(text) : this.#intern(text);
  }

  string(text: string): EdnValue {
    return this.#intern(`"${text}`);
  }

  /** Begins a collection. Pass the result to {@link close} after {@link push} was called for each item. */
  open(kind: CollectionKind): number {
    this.push(collectionKinds.indexOf(kind));
    return this.#top - 1;
  }

  push(item: EdnValue): void {
    this.#stack[this.#top++] = item;
  }

  close(start: number): EdnValue {
    const kind = collectionKinds[this.#stack[start] as number];
    if (kind === "set" || kind === "map") this.#sort(start + 1, kind === "map" ? 2 : 1);
    const position = this.#collections.positionOf(this.#stack, start, this.#top);
    this.#top = start;
    return -2 - 2 * position;
  }

  /** Drops the collections that were begun and not closed. */
  abandon(): void {
    this.#top = 0;
  }

  /** @param value a result of `JSON.parse` */
  ofJson(value: unknown): EdnValue {
    if (typeof value === "number" && value >= 0 && value < smallIntegerLimit && Number.isInteger(value))
      return value | 0;
    if (value === null || value === undefined) return nil;
    if (typeof value === "string") return this.string(value);
    if (typeof value !== "object") return this.atom(String(value));
    const start = this.open(isRecord(value) ? "map" : "sequence");
    const items: readonly unknown[] = Array.isArray(value) ? value : Object.entries(value).flat();
    for (const item of items) this.push(this.ofJson(item));
    return this.close(start);
  }

  kindOf(value: EdnValue): EdnKind {
    if (value === nil) return "nil";
    if (isCollection(value)) return collectionKinds[this.#collections.itemAt(positionOf(value), 0)] as CollectionKind;
    return value < 0 && this.#atomText(value).startsWith('"') ? "string" : "atom";
  }

  /** True for a vector or list of that length. */
  isTuple(value: EdnValue, length: number): boolean {
    if (!isCollection(value)) return false;
    const position = positionOf(value);
    return this.#collections.lengthAt(position) === length + 1 && this.#collections.itemAt(position, 0) === 0;
  }

  /** @param collection must have that item */
  itemOf(collection: EdnValue, index: number): EdnValue {
    return this.#collections.itemAt(positionOf(collection), index + 1);
  }

  /** Returns no items for an atom. */
  itemsOf(value: EdnValue): Int32Array {
    return isCollection(value) ? this.#collections.listAt(positionOf(value)).subarray(1) : new Int32Array(0);
  }

  /** Returns undefined if the value is not a string. */
  stringOf(value: EdnValue): string | undefined {
    return this.kindOf(value) === "string" ? this.#atomText(value).slice(1) : undefined;
  }

  /** True if a value that was read so far contains this keyword or symbol. */
  mentions(token: string): boolean {
    return this.#atomNumbers.has(token);
  }

  /** Returns the value as EDN, with at most `itemsMax` items of each collection. */
  text(value: EdnValue, itemsMax = 50): string {
    const kind = this.kindOf(value);
    const items = isCollection(value) ? this.#itemsText(value, itemsMax) : "";
    switch (kind) {
      case "nil":
      case "atom":
        return value >= 0 ? String(value) : this.#atomText(value);
      case "string":
        return JSON.stringify(this.stringOf(value));
      case "sequence":
        return `[${items}]`;
      case "set":
        return `#{${items}}`;
      case "map":
        return `{${items}}`;
      case "tagged":
        return items;
      default:
        return unreachable(kind);
    }
  }

  #itemsText(collection: EdnValue, itemsMax: number): string {
    const length = Math.min(itemsMax, this.#collections.lengthAt(positionOf(collection)) - 1);
    const texts: string[] = [];
    for (let at = 0; at < length; at++) texts.push(this.text(this.itemOf(collection, at), itemsMax));
    return texts.join(" ");
  }

  #intern(text: string): EdnValue {
    const known = this.#atomNumbers.get(text);
    if (known !== undefined) return known;
    const value = -1 - 2 * this.#atoms.length;
    this.#atoms.push(text);
    this.#atomNumbers.set(text, value);
    return value;
  }

  #atomText(value: EdnValue): string {
    return this.#atoms[(-1 - value) / 2] as string;
  }

  /** Sorts the elements of a set, or the entries of a map, by their numbers. */
  #sort(start: number, entryLength: 1 | 2): void {
    const items = this.#stack.slice(start, this.#top);
    const sorted = entryLength === 1 ? Int32Array.from(items).sort((a, b) => a - b) : sortedEntries(items);
    for (let index = 0; index < sorted.length; index++) this.#stack[start + index] = sorted[index] as number;
  }
}

const isCollection = (value: EdnValue): boolean => value < 0 && (value & 1) === 0;
const positionOf = (collection: EdnValue): number => (-2 - collection) >> 1;

function sortedEntries(items: readonly number[]): number[] {
  const entries = Array.from({ length: items.length / 2 }, (_, entry) => items.slice(2 * entry, 2 * entry + 2));
  return entries.sort(([a = 0], [b = 0]) => a - b).flat();
}
