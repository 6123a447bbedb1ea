/*
 * Refuses JSON objects that contain a field twice, under the same name or under its two names, like the parser of
 * etcd's gateway. JSON.parse silently uses the last value, so the text is scanned. Unknown fields and their content are
 * ignored.
 */
import type { DescMessage } from "@bufbuild/protobuf";

/**
 * @param text valid JSON
 * @throws SyntaxError that names the field and its position
 */
export function refuseRepeats(message: DescMessage, text: string): void {
  new Scan(text).value(message);
}

/** Tokens. */
const space = /[ \t\r\n]*/y;
const string = /"[^"\\]*(?:\\.[^"\\]*)*"/y;
const scalar = /[^,\]}\s]+/y;

class Scan {
  readonly #text: string;
  #at = 0;

  constructor(text: string) {
    this.#text = text;
  }

  /** @param message type of the value, or of the items of a list; undefined for unknown fields */
  value(message: DescMessage | undefined): void {
    const first = this.#peek();
    if (first === "{") this.#object(message);
    else if (first === "[") this.#list(message);
    else this.#take(first === '"' ? string : scalar);
  }

  #list(message: DescMessage | undefined): void {
    this.#at += 1;
    while (this.#peek() !== "]") {
      if (this.#peek() === ",") this.#at += 1;
      else this.value(message);
    }
    this.#at += 1;
  }

  #object(message: DescMessage | undefined): void {
    const seen = new Set<number>();
    this.#at += 1;
    while (this.#peek() !== "}") {
      if (this.#peek() === ",") {
        this.#at += 1;
        continue;
      }
      const start = this.#at;
      const name = this.#take(string);
      const field = message === undefined ? undefined : fieldOf(message, JSON.parse(name) as string);
      if (field !== undefined && seen.has(field.number)) {
        throw new SyntaxError(`proto: ${placeIn(this.#text, start)}: duplicate field ${name}`);
      }
      if (field !== undefined) seen.add(field.number);
      this.#peek();
      // Skips the colon.
      this.#at += 1;
      this.value(field?.message);
    }
    this.#at += 1;
  }

  /** Returns the next character that is not white space. */
  #peek(): string {
    this.#take(space);
    return this.#text[this.#at] ?? "}";
  }

  #take(pattern: RegExp): string {
    pattern.lastIndex = this.#at;
    const [found = ""] = pattern.exec(this.#text) ?? [];
    this.#at += found.length;
    return found;
  }
}

/** Finds a field by its JSON name or its original name. */
const fieldOf = (message: DescMessage, name: string) =>
  message.fields.find((field) => field.jsonName === name || field.name === name);

/** Returns line and column, both counted from 1. */
function placeIn(text: string, at: number): string {
  const before = text.slice(0, at).split("\n");
  return `(line ${before.length}:${[...(before.at(-1) ?? "")].length + 1})`;
}
