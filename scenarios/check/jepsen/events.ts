/*
 * Reads the events of a Jepsen history in its three spellings: EDN maps (history.edn), JSON objects (history.json), and
 * lines "process :type :operation value" (history.txt, jepsen.log).
 */
import { EdnReader, endOfText } from "../../history/text/edn-reader.ts";
import { type EdnValue, nil } from "../../history/text/edn-values.ts";
import { type Fields, type JsonSink, withExactIntegers } from "../../history/text/json-records.ts";
import { FormatError, type RecordReader, shorten, UnsupportedHistory } from "../../history/text/records.ts";
import type { EventType, JepsenCalls } from "./calls.ts";

export const eventExample = '{:process N, :type :invoke, :f :read, :value nil} or "N :invoke :read nil"';

const eventTypes = new Map<unknown, EventType>(
  (["invoke", "ok", "fail", "info"] as const).flatMap((type) => [[type, type] as const, [`:${type}`, type] as const]),
);

export const isJepsenObject = (fields: Fields): boolean =>
  eventTypes.has(fields["type"]) || ("process" in fields && "f" in fields);

/** Keywords are strings, with or without their colon. */
export function jsonEvents(calls: Pick<JepsenCalls, "values" | "add">): JsonSink {
  const { values } = calls;
  const keywords = new Map<unknown, EdnValue>();
  const keywordOf = (name: unknown): EdnValue => {
    if (typeof name !== "string") return values.ofJson(name);
    if (!keywords.has(name)) keywords.set(name, values.atom(`:${name.replace(/^:/, "")}`));
    return keywords.get(name) ?? nil;
  };
  return (rounded, line, text) => {
    const fields =
      isRounded(rounded["value"]) || isRounded(rounded["key"]) ? withExactIntegers(rounded, text) : rounded;
    const { process = null, time } = fields;
    const [type, value] = [eventTypes.get(fields["type"]), values.ofJson(fields["value"])];
    if (type === undefined && typeof fields["type"] === "string")
      throw new FormatError(line, `the type "invoke", "ok", "fail" or "info", got ${shorten(text)}`);
    if (type === undefined || (process !== null && typeof process !== "number" && typeof process !== "string")) {
      throw new FormatError(line, `{"process": N, "type": "invoke", "f": "read", "value": null}, got ${shorten(text)}`);
    }
    const [f, key] = [keywordOf(fields["f"]), values.ofJson(fields["key"])];
    calls.add({
      line,
      process: keywordOf(process),
      type,
      f,
      key,
      node: values.ofJson(fields["node"]),
      value,
      lacksValue: fields["value"] === undefined,
      timeNs: Number(time) >= 0 ? Number(time) : undefined,
      isFinal: fields["final?"] === true || fields["final"] === true,
    });
  };
}

/** True if `JSON.parse` may have lost digits of an integer in the value. */
function isRounded(value: unknown): boolean {
  if (typeof value === "number") return Math.abs(value) > Number.MAX_SAFE_INTEGER;
  if (typeof value !== "object" || value === null) return false;
  return (Array.isArray(value) ? value : Object.values(value)).some(isRounded);
}

const [hash, openList, closeList, colon, openVector, closeVector, openMap, closeMap] = [
  35, 40, 41, 58, 91, 93, 123, 125,
];

/** Reads maps that follow one another, or that are the elements of one vector or list. */
export class EdnEvents implements RecordReader {
  line = 1;
  readonly #calls: JepsenCalls;
  readonly #reader: EdnReader;
  #place: "start" | "top" | "inside" | "after" = "start";
  #close = closeVector;

  constructor(calls: JepsenCalls) {
    this.#calls = calls;
    this.#reader = new EdnReader(calls.values);
  }

  read(text: string, isLast: boolean): number {
    const reader = this.#reader;
    // A comment or a token may continue in the next piece, so a piece is read only up to its last line end or map.
    const end = isLast ? text.length : Math.max(text.lastIndexOf("\n"), text.lastIndexOf("}")) + 1;
    reader.begin(text, 0, end);
    reader.line = this.line;
    let done = 0;
    try {
      while (reader.peek() !== endOfText) {
        this.#readElement();
        [done, this.line] = [reader.at, reader.line];
      }
      if (isLast && this.#place === "inside") reader.hasItem(this.#close);
    } catch (error) {
      if (isLast || !(error instanceof FormatError) || !error.isTruncated) throw error;
    }
    return done;
  }

  #readElement(): void {
    const reader = this.#reader;
    const code = reader.peek();
    if (this.#place === "after") throw new FormatError(reader.line, "the file to end after its first vector");
    if (this.#place === "start" && (code === openVector || code === openList)) {
      reader.at++;
      [this.#place, this.#close] = ["inside", code === openList ? closeList : closeVector];
    } else if (this.#place === "inside" && !reader.hasItem(this.#close)) this.#place = "after";
    else {
      this.#readEvent();
      if (this.#place === "start") this.#place = "top";
    }
  }

  #readEvent(): void {
    const reader = this.#reader;
    const { line, at } = reader;
    // Jepsen prints an event as a record, with the name of its class.
    if (reader.peek() === hash) reader.token();
    if (reader.peek() !== openMap) {
      if (reader.peek() === endOfText) reader.value(false);
      throw new FormatError(line, `${eventExample}, got ${reader.excerpt}`);
    }
    let [process, f, key, node] = [nil, nil, nil, nil];
    let value: EdnValue | undefined;
    let typeName: string | undefined;
    let isFinal = false;
    let timeNs: number | undefined;
    for (reader.at++; reader.hasItem(closeMap);) {
      const name = this.#keyword();
      if (reader.peek() === closeMap) throw new FormatError(line, "a value for every key of the map");
      if (name === ":process") process = reader.value(true);
      else if (name === ":type") typeName = this.#keyword();
      else if (name === ":f") f = reader.value(true);
      else if (name === ":value") value = reader.value(true);
      else if (name === ":key") key = reader.value(true);
      else if (name === ":node") node = reader.value(true);
      else if (name === ":final?") isFinal = this.#calls.values.text(reader.value(true)) === "true";
      else if (name === ":time" && reader.peek() >= 48 && reader.peek() <= 57) timeNs = Number(reader.token());
      else reader.value(false);
    }
    const type = eventTypes.get(typeName);
    if (type === undefined) {
      reader.at = at;
      const expected =
        typeName !== undefined
          ? `:invoke, :ok, :fail or :info, got ${typeName}`
          : `${eventExample}, got ${reader.excerpt}`;
      throw new FormatError(line, expected);
    }
    this.#calls.add({
      line,
      process,
      type,
      f,
      key,
      node,
      value: value ?? nil,
      lacksValue: value === undefined,
      timeNs,
      isFinal,
    });
  }

  /** Passes over any other value, and returns undefined for it. */
  #keyword(): string | undefined {
    if (this.#reader.peek() === colon) return this.#reader.token();
    this.#reader.value(false);
    return undefined;
  }
}

/** The process can follow a date and the name of the logger. The value can be followed by an error, or be one. */
const eventLine = /(?:^|[ \t\uFEFF])(\d+|:[\w-]+)[ \t]+:(invoke|ok|fail|info)[ \t]+(:[^\s]+)/;
/** The type of an event, or a process before a keyword, a type without its colon, or a word and a keyword. */
const partOfEvent =
  /:(?:invoke|ok|fail|info)(?![\w-])|(?:^|[\s[(])\d+(?:[\s,]*:[a-z]|[\s,]+(?:(?:ok|fail|info)\b|[a-z]+[\s,]+:[a-z]))/i;
const damagedCall = /(?:^|[\s[(])\d+(?:[\s,]*:invo[a-z]*(?![\w-])|[\s,]+invoke[\s,]*:)|^\s*\d+[\s,]+invoke\b/i;
/** No longer value begins with one that ends like this. */
const endOfValue = /(?:[\s\])}"]|\snil)$/;
/** Jepsen logs this at the start of each test. */
const testStart = /jepsen\.core\b.{0,3} Running test\b/;

/** Reads lines of events, and passes over the other lines of a log. */
export class LogEvents implements RecordReader {
  line = 1;
  /** Number of lines that are neither empty nor events. */
  otherLines = 0;
  /** The last line, if it has an event but no line end. Its value may be the beginning of a longer one. */
  openLine: number | undefined;
  /** The last skipped line that has a part of an event. */
  #damaged: { readonly line: number; readonly text: string } | undefined;
  readonly #calls: JepsenCalls;
  readonly #reader: EdnReader;

  constructor(calls: JepsenCalls) {
    this.#calls = calls;
    this.#reader = new EdnReader(calls.values);
  }

  read(text: string, isLast: boolean): number {
    let start = 0;
    for (let end = text.indexOf("\n"); end >= 0; end = text.indexOf("\n", start)) {
      this.#readLine(text.slice(start, end), false);
      start = end + 1;
      this.line++;
    }
    if (isLast) this.#readLine(text.slice(start), true);
    return start;
  }

  /** @param mayBeCut true for a last line without a line end */
  #readLine(text: string, mayBeCut: boolean): void {
    const [line, calls, reader] = [this.line, this.#calls, this.#reader];
    const found = eventLine.exec(text);
    if (found === null) {
      this.#passOver(text, mayBeCut);
      return;
    }
    const { 0: head, 1: name = "", 2: typeName, 3: f = "" } = found;
    const type = eventTypes.get(typeName) ?? "info";
    reader.begin(text, found.index + head.length, text.length);
    reader.line = line;
    let value: EdnValue | undefined;
    try {
      // No check needs the other values, and they may continue in the next line.
      const needsValue = type !== "fail" && name !== ":nemesis";
      if (needsValue && (mayBeCut || reader.peek() !== endOfText)) value = reader.value(true);
    } catch (error) {
      const endsEarly = error instanceof FormatError && error.isTruncated && !mayBeCut;
      throw endsEarly
        ? new FormatError(line, `a complete value, got ${shorten(text.slice(found.index).trim())}`)
        : error;
    }
    if (mayBeCut) this.openLine = line;
    calls.add({
      line,
      process: this.#processOf(name),
      type,
      f: calls.values.atom(f),
      key: nil,
      value: value ?? nil,
      lacksValue: value === undefined,
      mayBeCut: mayBeCut && reader.at === text.length && !endOfValue.test(text),
      timeNs: undefined,
      isFinal: false,
    });
  }

  /** Such a line matters only if an earlier call never returns. */
  damagedLine(): string | undefined {
    if (this.#damaged === undefined) return undefined;
    const [calls, { line, text }] = [this.#calls, this.#damaged];
    const call = calls.find((it) => calls.outcome(it) === "open" && calls.line(it) < line);
    if (call === undefined) return undefined;
    const form = `${calls.values.text(calls.process(call))} :ok :${calls.name(call)} VALUE`;
    return `line ${line} (${text}) may be the answer to the call in ${calls.place(call)}; write it as "${form}", or remove it`;
  }

  #processOf(name: string): EdnValue {
    return name.length < 9 && !name.startsWith(":") ? Number(name) : this.#calls.values.atom(name);
  }

  #passOver(text: string, mayBeCut: boolean): void {
    if (text.trim() === "") return;
    if (this.#calls.length > 0 && mayBeCut && this.otherLines === 0 && /^\d|jepsen\.(?:util|print)/.test(text)) {
      throw new FormatError(this.line, `${eventExample}, got ${shorten(text)}`, true);
    }
    if (this.#calls.length > 0 && testStart.test(text)) {
      throw new UnsupportedHistory(
        `a second test (line ${this.line})`,
        "give the history of one test, from its directory",
      );
    }
    this.otherLines++;
    // Without a lost write, a correct read of its value would be a violation.
    if (damagedCall.test(text)) throw new FormatError(this.line, `${eventExample}, got ${shorten(text)}`);
    if (partOfEvent.test(text)) this.#damaged = { line: this.line, text: shorten(text.trim()) };
  }
}
