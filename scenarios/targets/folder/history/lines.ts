/*
 * Follows the file of a history while the commands append to it, and passes each complete line to the reader of JSON.
 * It drops the beginning of a line that a kill has cut off.
 */

import { compareBytes } from "../../../../core/index.ts";
import { isJepsenObject } from "../../../check/jepsen/events.ts";
import { isUnclosedObject, JsonRecords, type JsonSink } from "../../../history/text/json-records.ts";
import { FormatError, UnreadableHistory } from "../../../history/text/records.ts";

/** The name of the file in /notes. */
export const historyName = "history.jsonl";

/** The file, as a world sees it. */
export interface HistoryFile {
  /** The world reports each single write with its process. Otherwise it only looks at the file periodically. */
  readonly seesWrites: boolean;
  /** Returns the rest of the file. A missing file is empty. */
  readFrom(offset: number): Uint8Array;
  /** Decodes UTF-8, and keeps an incomplete character for the next call. */
  readonly decoder: { write(bytes: Uint8Array): string };
}

/** Stands for a process by its identity. Undefined: the process is not known. */
export type Writer = object | undefined;

/** Each look reads this many known bytes again, to notice that they were replaced. */
const overlapBytes = 256;
/** Bounds the work for a long broken line. */
const cutPlacesMax = 1_000;

/** It passes on nothing after the first error. */
export class HistoryLines {
  /** Counts the looks that have found new bytes. */
  pieces = 0;
  sizeBytes = 0;
  error: FormatError | UnreadableHistory | undefined;
  readonly #file: HistoryFile;
  readonly #sink: JsonSink;
  #tail: Uint8Array = new Uint8Array();
  #line = 1;
  /** The last line, which has no end yet. */
  #rest = "";
  #writer: Writer;

  constructor(file: HistoryFile, sink: JsonSink) {
    this.#file = file;
    this.#sink = sink;
  }

  /** Reads what that process has appended. */
  look(writer: Writer): void {
    const known = this.#tail.length;
    const bytes = this.#file.readFrom(this.sizeBytes - known);
    if (compareBytes(bytes.subarray(0, known), this.#tail) !== 0)
      this.error ??= new UnreadableHistory("was overwritten or removed; let each command open it for appending");
    if (bytes.length <= known) return;
    this.pieces += 1;
    this.sizeBytes += bytes.length - known;
    this.#tail = bytes.slice(-overlapBytes);
    const piece = this.#file.decoder.write(bytes.subarray(known));
    // A careful process ends the line of a killed one before it appends its own.
    if (writer !== this.#writer && /^\r?\n/.test(piece)) this.end();
    this.#writer = writer;
    const [first, ...others] = piece.split("\n");
    const lines = [this.#rest + first, ...others];
    this.#rest = lines.pop() ?? "";
    for (const text of lines) {
      this.#read(text);
      this.#line += 1;
    }
  }

  /** Reads a last line without a line end, unless it is cut off. */
  end(): void {
    const text = this.#rest;
    this.#rest = "";
    if (!isUnclosedObject(text.trim())) this.#read(text);
  }

  #read(text: string): void {
    if (this.error !== undefined) return;
    const whole = this.#recordsOf(text);
    const records = whole instanceof FormatError ? (this.#recordsAfterCut(text) ?? whole) : whole;
    try {
      if (records instanceof FormatError) this.error = records;
      else for (const record of records) this.#sink(...record);
    } catch (error) {
      if (!(error instanceof FormatError)) throw error;
      this.error = error;
    }
  }

  /** A later process continues the line that a kill has cut off. */
  #recordsAfterCut(text: string): Parameters<JsonSink>[] | undefined {
    for (const { index } of [...text.matchAll(/\{/g)].slice(-cutPlacesMax)) {
      if (!isUnclosedObject(text.slice(0, index).trim())) continue;
      const records = this.#recordsOf(text.slice(index));
      if (Array.isArray(records) && records.every(([fields]) => isJepsenObject(fields))) return records;
    }
    return undefined;
  }

  #recordsOf(text: string): Parameters<JsonSink>[] | FormatError {
    const records: Parameters<JsonSink>[] = [];
    const reader = new JsonRecords((...record) => records.push(record));
    reader.line = this.#line;
    try {
      // This also removes a byte order mark.
      reader.read(`${text.trim()}\n`, true);
      return records;
    } catch (error) {
      if (!(error instanceof FormatError)) throw error;
      error.message += "; append each event as one line of JSON, with one write";
      return error;
    }
  }
}

/** jq spreads an event over several lines by default. */
