/*
 * Reads JSON Lines of a key-value store: a header, then one operation a line with the times of its call and its answer,
 * and optionally the change log of the store. Times are only compared, and equal times are concurrent. The change log
 * becomes a watch of all keys that delivered its events after the run. The `expect` field of the header is ignored.
 */

import type { HistoryEvent, HistoryKeyValue, Operation, OperationAnswer } from "../../history/history.ts";
import { unreported } from "../../history/operations.ts";
import type { Fields } from "../../history/text/json-records.ts";
import { FormatError } from "../../history/text/records.ts";
import { describeValue } from "../../shape.ts";
import { utf8Of } from "../../workloads/texts.ts";
import {
  compareAndSet,
  compareAndSetAnswer,
  foreignAnswer,
  foreignCall,
  foreignFailure,
  foreignMeta,
  foundAnswer,
  inOwnTimes,
  type TimedEvent,
} from "./foreign.ts";

export class KvJsonl {
  #startRevision: number | undefined;
  #isRevisioned = false;
  readonly #events: TimedEvent[] = [];
  readonly #log: HistoryEvent[] = [];

  /** @throws FormatError */
  add(fields: Fields, line: number): void {
    const read = new LineReader(fields, line);
    const type = fields["type"];
    if (type === "meta") {
      if (read.number("format") !== 1) throw new FormatError(line, `"format" to be 1`);
      this.#startRevision = fields["startRevision"] === undefined ? 1 : read.number("startRevision");
    } else if (this.#startRevision === undefined)
      throw new FormatError(
        line,
        `the header {"type": "meta", "format": 1} first; histories.md in the manual lists all fields`,
      );
    else if (type === "event") this.#log.push(logEvent(read));
    else if (type === undefined) this.#addOperation(read);
    else throw new FormatError(line, `an operation or "type": "event", got ${describeValue(type)}`);
  }

  events(): HistoryEvent[] {
    const events = inOwnTimes(foreignMeta("kv-jsonl", this.#startRevision ?? 1), this.#events);
    // Without revisions in the answers, the revisions of the log have nothing to be compared with.
    if (!this.#isRevisioned || this.#log.length === 0) return events;
    const endMs = events[0].ownTimes?.length ?? 0;
    const log = this.#log.map((event, position, { length }) => ({ ...event, atMs: endMs + position / length }));
    return [...events, logOpen, ...log];
  }

  #addOperation(read: LineReader): void {
    const [id, client, call, key] = [
      read.number("id"),
      read.number("client"),
      read.number("call"),
      utf8Of(read.text("key")),
    ];
    this.#at(call, foreignCall(id, client, operationOf(read, key)));
    this.#isRevisioned ||= typeof read.fields["rev"] === "number";
    const status = read.text("status");
    if (status === "unknown") return;
    if (status === "fail") {
      // The format records no time for a failure. The earliest one is safe, because a failed operation has no effect.
      this.#at(call, foreignFailure(id, client, "failed", "fail"));
      return;
    }
    if (status !== "ok") throw new FormatError(read.line, `"status" to be ok, unknown or fail, got "${status}"`);
    const ret = read.number("ret");
    if (ret < call) throw new FormatError(read.line, `"ret" (${ret}) not to be before "call" (${call})`);
    const revision = read.fields["rev"] === undefined ? unreported : read.number("rev");
    this.#at(ret, foreignAnswer(id, client, answerOf(read, key), revision));
  }

  #at(time: number, event: HistoryEvent): void {
    this.#events.push({ time, event });
  }
}

function operationOf(read: LineReader, key: string): Operation {
  const op = read.text("op");
  switch (op) {
    case "get":
      return { op: "range", key };
    case "put":
      return { op: "put", key, value: utf8Of(read.text("value")) };
    case "cas": {
      const expected = read.fields["expect"];
      return compareAndSet(
        key,
        expected === null ? undefined : utf8Of(read.text("expect")),
        utf8Of(read.text("value")),
      );
    }
    case "delete":
      return { op: "deleteRange", key };
    default:
      throw new FormatError(read.line, `"op" to be get, put, cas or delete, got ${op}`);
  }
}

function answerOf(read: LineReader, key: string): OperationAnswer {
  const out = read.fields["out"];
  switch (read.text("op")) {
    case "get": {
      const mod = read.fields["mod"] === undefined ? unreported : read.number("mod");
      if (out !== null && typeof out !== "string")
        throw new FormatError(read.line, `"out" of a get to be a string or null`);
      return foundAnswer(key, out === null ? undefined : utf8Of(out), mod);
    }
    case "cas":
      if (typeof out !== "boolean") throw new FormatError(read.line, `"out" of a cas to be true or false`);
      return compareAndSetAnswer(out);
    case "delete":
      if (out !== 0 && out !== 1) throw new FormatError(read.line, `"out" of a delete to be 0 or 1`);
      return { op: "deleteRange", deleted: out };
    default:
      // The parser has accepted only these operations and `put`.
      return { op: "put" };
  }
}

const logOpen: HistoryEvent = {
  type: "watchOpen",
  watch: 1,
  client: -1,
  atMs: 0,
  member: "the change log",
  key: "\0",
  rangeEnd: "\0",
  startRevision: 1,
  prevKv: false,
  noPut: false,
  noDelete: false,
  progressNotify: false,
};

function logEvent(read: LineReader): HistoryEvent {
  const revision = read.number("rev");
  const value = read.fields["value"];
  if (value !== null && typeof value !== "string") throw new FormatError(read.line, `"value" to be a string or null`);
  const kv: HistoryKeyValue = {
    key: utf8Of(read.text("key")),
    value: utf8Of(value ?? ""),
    createRevision: value === null ? 0 : unreported,
    modRevision: revision,
    version: value === null ? 0 : unreported,
    lease: value === null ? "0" : "",
  };
  return {
    type: "watchReply",
    watch: 1,
    atMs: 0,
    revision,
    created: false,
    canceled: false,
    compactRevision: 0,
    progress: false,
    events: [{ type: value === null ? "delete" : "put", kv }],
  };
}

/** Reads the fields of one record. Its methods throw FormatError. */
export class LineReader {
  readonly fields: Fields;
  readonly line: number;

  constructor(fields: Fields, line: number) {
    this.fields = fields;
    this.line = line;
  }

  number(name: string): number {
    const value = this.fields[name];
    if (typeof value === "number" && Number.isSafeInteger(value)) return value;
    throw new FormatError(this.line, `"${name}" to be an integer, got ${describeValue(value)}`);
  }

  text(name: string): string {
    const value = this.fields[name];
    if (typeof value === "string") return value;
    throw new FormatError(this.line, `"${name}" to be a string, got ${describeValue(value)}`);
  }
}
