/*
 * Reads JSON objects that Go's encoding/json wrote. An absent or null field has the zero value of its type, because
 * `omitempty` leaves such values out.
 */
import { textOfBytes, utf8Encode } from "../../../core/index.ts";
import type { Fields } from "../../history/text/json-records.ts";
import { FormatError, shorten } from "../../history/text/records.ts";
import { isRecord } from "../../shape.ts";

/** Each method throws a FormatError if the field has another type. */
export class GoStruct {
  readonly #fields: Fields;
  /** The line in which the outermost object begins. */
  readonly line: number;

  constructor(fields: Fields, line: number) {
    this.#fields = fields;
    this.line = line;
  }

  has(name: string): boolean {
    return this.#fields[name] !== undefined && this.#fields[name] !== null;
  }

  /** Returns this object if it has all of these fields. */
  requiring(...names: readonly string[]): this {
    const absent = names.find((name) => !this.has(name));
    if (absent !== undefined) throw new FormatError(this.line, `a field "${absent}"`);
    return this;
  }

  /** An int64 with all of its digits. */
  decimal(name: string): string {
    const text = String(this.#fields[name] ?? 0);
    return /^-?\d+$/.test(text) ? text : this.refuse(name, "an integer");
  }

  number(name: string): number {
    return Number(this.decimal(name));
  }

  flag(name: string): boolean {
    const value = this.#fields[name] ?? false;
    return typeof value === "boolean" ? value : this.refuse(name, "true or false");
  }

  /** A string with one character for each byte, as in a history. */
  bytes(name: string): string {
    const value = this.#fields[name] ?? "";
    return typeof value === "string" ? textOfBytes(utf8Encode(value)) : this.refuse(name, "a string");
  }

  struct(name: string): GoStruct {
    const value = this.#fields[name] ?? {};
    return isRecord(value) ? new GoStruct(value, this.line) : this.refuse(name, "an object");
  }

  list(name: string): GoStruct[] {
    const value = this.#fields[name] ?? [];
    if (!Array.isArray(value) || !value.every(isRecord)) return this.refuse(name, "a list of objects");
    return value.map((item) => new GoStruct(item, this.line));
  }

  refuse(name: string, expected: string): never {
    const got = shorten(JSON.stringify(this.#fields[name]) ?? "nothing");
    throw new FormatError(this.line, `"${name}" to be ${expected}, got ${got}`);
  }
}
