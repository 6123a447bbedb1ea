/*
 * Collects the calls that the commands of one run append to their history. Each call also enters the history of the run,
 * with its time and its client, so that reports show it beside the faults.
 */

import type { JepsenEvent } from "../../../check/jepsen/calls.ts";
import { jsonEvents } from "../../../check/jepsen/events.ts";
import type { HistoryEvent } from "../../../history/history.ts";
import { unreported } from "../../../history/operations.ts";
import type { Fields } from "../../../history/text/json-records.ts";
import { shorten } from "../../../history/text/records.ts";
import { kindOf, testMachine } from "../folder.ts";
import { Clients, type NotedCall } from "./clients.ts";
import { type HistoryFile, HistoryLines, type Writer } from "./lines.ts";

/** Where the calls go. */
export interface RecordingOptions {
  readonly file: HistoryFile;
  readonly hasFaults: () => boolean;
  readonly nowMs: () => number;
  readonly record: (event: HistoryEvent) => void;
}

/** A full buffer can end with any line, but it is larger than this. */
const flushBytesMax = 1_000;

/** It stops at the first broken line. */
export class Recording {
  readonly clients = new Clients();
  readonly lines: HistoryLines;
  readonly seesWrites: boolean;
  /** The turns of the commands `eventually_` and `finally_`, and whether each has passed. */
  readonly finalTurns = new Map<number, boolean>();
  /** The calls that only read. */
  readonly reads = new Set<NotedCall>();
  /** The line of a driver's call was seen in the file before the line of its answer. */
  hasSeenFlush = false;
  /** A command has not ended in order, so it may have lost what its buffers held. */
  hasLostCommand = false;
  /** A call has succeeded since the first fault. */
  hasAnswerAfterFault = false;
  /** The number of the last event. It is that of its line, unless a line has several events. */
  lastLine = 0;
  readonly #options: RecordingOptions;
  readonly #running = new Set<{ readonly name: string }>();
  #turn = 0;
  #writer: Writer;

  constructor(options: RecordingOptions) {
    this.#options = options;
    this.seesWrites = options.file.seesWrites;
    let current: Fields = {};
    const read = jsonEvents({ values: this.clients.values, add: (event) => this.#add(event, current) });
    this.lines = new HistoryLines(options.file, (fields, line, text) => {
      current = fields;
      read(fields, line, text);
    });
  }

  /** Reads the new lines. @param writer the process that has just written, if the world knows it */
  look(writer?: Writer): void {
    const [command, other] = this.#running;
    const { sizeBytes } = this.lines;
    const { length } = this.clients.calls;
    this.#writer = writer ?? (this.seesWrites || other !== undefined ? undefined : command);
    this.lines.look(this.#writer);
    const isOfDriver = command !== undefined && kindOf(command.name) !== "first" && !this.finalTurns.has(this.#turn);
    const isOpen = this.clients.calls.slice(length).at(-1)?.request.line === this.lastLine;
    this.hasSeenFlush ||= isOfDriver && isOpen && (this.seesWrites || this.lines.sizeBytes - sizeBytes < flushBytesMax);
  }

  /** Call it before a command starts, and call its result when that command has ended. */
  noteStart(name: string): (hasPassed: boolean) => void {
    this.look();
    const command = { name };
    const turn = this.#running.size === 0 ? ++this.#turn : this.#turn;
    const isFinal = kindOf(name) === "eventually" || kindOf(name) === "finally";
    if (isFinal) this.finalTurns.set(turn, false);
    this.#running.add(command);
    return (hasPassed) => {
      this.look();
      this.#running.delete(command);
      this.hasLostCommand ||= !hasPassed;
      if (isFinal) this.finalTurns.set(turn, hasPassed);
    };
  }

  #add(event: JepsenEvent, { f = "txn", key, value = null, error }: Fields): void {
    const { nowMs, record } = this.#options;
    this.lastLine = Math.max(event.line, this.lastLine + 1);
    const noted = { ...event, line: this.lastLine, writer: this.#writer, turn: this.#turn, piece: this.lines.pieces };
    const call = event.type === "invoke" ? this.clients.begin(noted) : this.clients.end(noted);
    if (call === undefined) return;
    const name = textOf(f).replace(/^:/, "");
    if (event.type === "invoke" && onlyReads(name, value)) this.reads.add(call);
    const [common, writes] = [{ id: call.request.line, client: call.client, atMs: nowMs() }, !this.reads.has(call)];
    if (event.type === "invoke") {
      const operation = { op: "invoke", name, key: textOf(key ?? ""), input: value, writes } as const;
      // The file does not say which service has answered.
      record({ type: "call", ...common, member: testMachine, operation });
    } else if (event.type === "ok") {
      this.hasAnswerAfterFault ||= this.#options.hasFaults();
      const answer = { op: "invoke", output: value, writes } as const;
      record({ type: "return", ...common, outcome: "ok", revision: unreported, raftTerm: 0, answer });
    } else {
      const outcome = event.type === "fail" ? "failed" : "unknown";
      record({ type: "return", ...common, outcome, error: shorten(textOf(error ?? "the driver names no error")) });
    }
  }
}

const textOf = (value: unknown): string => (typeof value === "string" ? value : JSON.stringify(value));

const onlyReads = (name: string, value: unknown): boolean =>
  name === "read" ||
  name === "get" ||
  (name === "txn" &&
    Array.isArray(value) &&
    value.every((step) => Array.isArray(step) && /^:?r$/.test(textOf(step[0]))));
