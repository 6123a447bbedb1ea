/*
 * The calls of a Jepsen history, whatever its workload is. It pairs each call with its return as the events arrive, and
 * keeps thirteen integers for each call.
 */

import { cutText } from "../../../core/text.ts";
import { enlarged } from "../../history/integer-lists.ts";
import { never } from "../../history/operations.ts";
import { type EdnValue, EdnValues, nil } from "../../history/text/edn-values.ts";
import { FormatError, shorten } from "../../history/text/records.ts";
import { nemesisValueText, nodeName } from "./nodes.ts";
import { StepReader } from "./steps.ts";

export type EventType = "invoke" | "ok" | "fail" | "info";

export interface JepsenEvent {
  readonly line: number;
  /** Nil if the event names none. */
  readonly process: EdnValue;
  readonly type: EventType;
  /** The operation, as a keyword; nil if the event names none. */
  readonly f: EdnValue;
  /** The field `:key`; nil if there is none. */
  readonly key: EdnValue;
  /** The field `:node`. */
  readonly node?: EdnValue;
  readonly value: EdnValue;
  /** The event has no value at all, so `value` is nil. */
  readonly lacksValue: boolean;
  /** The file ends within its value, or just after it. */
  readonly mayBeCut?: boolean;
  readonly timeNs: number | undefined;
  /** The field `:final?`, which marks the reads at the end of a test. */
  readonly isFinal: boolean;
}

/** "fail": the operation did not happen. "info" and "open", a call without a return: it may have happened. */
export type Outcome = "open" | "ok" | "fail" | "info";
const outcomes: readonly Outcome[] = ["open", "ok", "fail", "info"];

/** One of the two events of an operation. */
type End = "call" | "return";

/** One call as texts, for pages. */
export interface DescribedCall {
  /** As in the `calls` of a violation. */
  readonly id: number;
  readonly process: string;
  readonly f: string;
  /** Undefined if the history names none. */
  readonly node: string | undefined;
  readonly key: () => string | undefined;
  readonly request: () => string;
  /** Only if the outcome is "ok". */
  readonly answer: () => string;
  readonly outcome: Outcome;
  /** Positions among all events. */
  readonly call: number;
  readonly ret: number | undefined;
  /** From the first event on; undefined if the history has no times. */
  readonly callMs: number | undefined;
  readonly retMs: number | undefined;
}

export interface NemesisEvent {
  readonly position: number;
  readonly atMs: number | undefined;
  readonly text: string;
}

const column = { line: 0, process: 1, f: 2, key: 3, request: 4, answer: 5, outcome: 6, call: 7, ret: 8 } as const;
const [callMsColumn, retMsColumn, retLineColumn, nodeColumn, rowLength] = [9, 10, 11, 12, 13];
const noTime = -1;
/** A page cannot show more. */
const nemesisEventsMax = 10_000;
/** Enough for the cut links of a dozen nodes. */
const nemesisLengthMax = 2_000;

/** Calls are numbered from 0 in the order in which they were made. */
export class JepsenCalls {
  readonly values: EdnValues;
  readonly nemesis: NemesisEvent[] = [];
  length = 0;
  /** The history has transactions without `:invoke`, as the examples of Elle do. */
  hasOnlyReturns = false;
  /** Its clients have no `:process`, so each answer must follow its call. */
  lacksProcesses = false;
  /** The calls that have `:final? true`. */
  readonly finals = new Set<number>();
  /** The calls whose answer has no value at all. */
  readonly withoutValue: number[] = [];
  /** The calls whose `:invoke` has none. */
  readonly withoutRequest: number[] = [];
  /** The call whose answer may be the beginning of a longer one. */
  cutAnswer: number | undefined;
  /** The last event of the nemesis, until its result follows. */
  #nemesisCall: Pick<JepsenEvent, "f" | "process"> | undefined;
  readonly #nemesisNames: readonly EdnValue[];
  #rows = new Int32Array(64 * rowLength);
  /** For each process, its call without a return, or −1. */
  readonly #open = new Map<EdnValue, number>();
  #byKey: Map<EdnValue, number[]> | undefined;
  #events = 0;
  #startNs: number | undefined;
  /** False if a line has several calls. Their positions then name them. */
  #isOneALine = true;

  constructor(values = new EdnValues()) {
    this.values = values;
    this.#nemesisNames = [values.atom(":nemesis"), values.string("nemesis")];
  }

  /** @throws FormatError if the event does not fit the open call of its process */
  add(event: JepsenEvent): void {
    const { line, process, type, f, node = nil } = event;
    const position = this.#events++;
    const isClient = (process >= 0 || process === nil) && type !== "invoke";
    if (this.length === 0 && isClient) this.hasOnlyReturns = new StepReader(this.values).isTransaction(event.value);
    if (this.hasOnlyReturns && type === "invoke")
      throw this.#error(line, position, "no :invoke, because the first transaction has none");
    if (this.hasOnlyReturns && isClient) this.#addCall(event, position);
    const open = this.#open.get(process) ?? -1;
    if (process < 0 && this.#isNemesis(event, open)) {
      this.#addNemesis(event, position);
      return;
    }
    this.#requireProcess(event, position, open);
    if (event.isFinal) this.finals.add(type === "invoke" ? this.length : open);
    if (type === "invoke") {
      if (open >= 0) {
        throw this.#error(
          line,
          position,
          `a return of process ${this.values.text(process)} first, which has an open call`,
        );
      }
      this.#addCall(event, position);
    } else if (open >= 0 && this.f(open) === f) {
      const row = open * rowLength;
      this.#rows[row + column.answer] = event.value;
      if (event.lacksValue && type === "ok") this.withoutValue.push(open);
      if (event.mayBeCut && type === "ok") this.cutAnswer = open;
      if (this.key(open) === nil) this.#rows[row + column.key] = event.key;
      this.#rows[row + column.outcome] = outcomes.indexOf(type);
      this.#rows[row + column.ret] = position;
      this.#rows[row + retMsColumn] = this.#msOf(event);
      this.#rows[row + retLineColumn] = line;
      if (node !== nil) this.#rows[row + nodeColumn] = node;
      this.#open.set(process, -1);
    } else {
      const [name, has] = [
        this.values.text(f),
        open < 0 ? "no open call" : `an open ${this.values.text(this.f(open))}`,
      ];
      const client = process === nil ? "the client" : `process ${this.values.text(process)}`;
      throw this.#error(line, position, `an open ${name} of ${client}, which has ${has}`);
    }
  }

  f = (index: number): EdnValue => this.#cell(index, column.f);
  process = (index: number): EdnValue => this.#cell(index, column.process);
  key = (index: number): EdnValue => this.#cell(index, column.key);
  line = (index: number, end: End = "call"): number => this.#cell(index, end === "call" ? column.line : retLineColumn);
  outcome = (index: number): Outcome => outcomes[this.#cell(index, column.outcome)] as Outcome;
  /** The value of the call. */
  request = (index: number): EdnValue => this.#cell(index, column.request);
  /** The value of the return; nil unless the outcome is "ok". */
  answer = (index: number): EdnValue => (this.outcome(index) === "ok" ? this.#cell(index, column.answer) : nil);
  /** The position of the call among all events. */
  call = (index: number): number => this.#cell(index, column.call);
  /** The position of the return; `never` unless the outcome is "ok". */
  ret = (index: number): number => (this.outcome(index) === "ok" ? this.#cell(index, column.ret) : never);

  /** During the work, these answered calls have an unknown outcome. */
  whileUnanswered<Result>(indexes: readonly number[], work: () => Result): Result {
    const set = (outcome: Outcome): void => {
      for (const index of indexes) this.#rows[index * rowLength + column.outcome] = outcomes.indexOf(outcome);
    };
    set("info");
    try {
      return work();
    } finally {
      set("ok");
    }
  }

  /** The value that a write stores. A client may fill it in only when it returns. */
  written(index: number): EdnValue {
    const [request, returned, outcome] = [this.request(index), this.#cell(index, column.answer), this.outcome(index)];
    return (outcome === "ok" && returned !== nil) || (outcome === "info" && request === nil) ? returned : request;
  }

  /** The line of the call, or the number of its event if a line has several calls. */
  id(index: number, end: End = "call"): number {
    return this.#isOneALine ? this.line(index, end) : this.#positionOf(index, end) + 1;
  }

  /** For example "line 7". */
  place(index: number, end?: End): string {
    return `${this.#isOneALine ? "line" : "event"} ${this.id(index, end)}`;
  }

  /** An error at one event of an operation. */
  errorAt(index: number, end: End, expected: string): FormatError {
    return this.#error(this.line(index, end), this.#positionOf(index, end), expected);
  }

  /** An error that names the call if that has the value, and otherwise its return. */
  wrongValue(index: number, value: EdnValue, expected: string): FormatError {
    const has = (whole: EdnValue): boolean => whole === value || (whole < nil && this.values.itemsOf(whole).some(has));
    const text = `${expected}, got ${shorten(this.values.text(value))}`;
    return this.errorAt(index, has(this.request(index)) ? "call" : "return", text);
  }

  /** The name of the operation without its colon. */
  name(index: number): string {
    return this.values.text(this.f(index)).replace(/^:/, "");
  }

  /** Returns the first call that satisfies the condition. */
  find(condition: (index: number) => boolean): number | undefined {
    for (let index = 0; index < this.length; index++) if (condition(index)) return index;
    return undefined;
  }

  count(condition: (index: number) => boolean): number {
    let count = 0;
    for (let index = 0; index < this.length; index++) if (condition(index)) count++;
    return count;
  }

  /** Takes the keys out of the values, which must be `[key value]`. An answer may also be nil. */
  splitKeys(): void {
    for (let index = 0; index < this.length; index++) {
      const [request, returned, row] = [this.request(index), this.#cell(index, column.answer), index * rowLength];
      this.#rows[row + column.key] = this.values.itemOf(request, 0);
      this.#rows[row + column.request] = this.values.itemOf(request, 1);
      this.#rows[row + column.answer] = this.values.isTuple(returned, 2) ? this.values.itemOf(returned, 1) : nil;
    }
  }

  /** The calls of each key, in the order of the first calls. Use it only after all calls have their keys. */
  get byKey(): ReadonlyMap<EdnValue, readonly number[]> {
    this.#byKey ??= Map.groupBy(Array(this.length).keys(), this.key);
    return this.#byKey;
  }

  at(index: number): DescribedCall {
    const { values } = this;
    const [outcome, key, request] = [this.outcome(index), this.key(index), this.request(index)];
    const node = this.#cell(index, nodeColumn);
    return {
      id: this.id(index),
      process: this.lacksProcesses ? "0" : values.text(this.process(index)),
      f: this.f(index) === nil ? "txn" : this.name(index),
      node: node === nil ? undefined : nodeName(values, node),
      key: () => (key === nil ? undefined : values.text(key)),
      request: () => values.text(request),
      answer: () => values.text(this.answer(index)),
      outcome,
      call: this.call(index),
      ret: outcome === "open" ? undefined : this.#cell(index, column.ret),
      callMs: knownMs(this.#cell(index, callMsColumn)),
      retMs: outcome === "open" ? undefined : knownMs(this.#cell(index, retMsColumn)),
    };
  }

  #positionOf(index: number, end: End): number {
    return this.#cell(index, end === "call" ? column.call : column.ret);
  }

  /** Also names the event if its line may have others. */
  #error(line: number, position: number, expected: string): FormatError {
    const isShared = !this.#isOneALine || line <= position;
    return new FormatError(line, isShared ? `${expected} (event ${position + 1})` : expected);
  }

  #cell(index: number, offset: number): number {
    return this.#rows[index * rowLength + offset] as number;
  }

  #requireProcess({ line, process, type }: JepsenEvent, position: number, open: number): void {
    if (this.length > 0 && this.lacksProcesses !== (process === nil)) {
      throw this.#error(line, position, "a :process in each event of a client, or in none");
    }
    if (process === nil && (type === "invoke" ? open >= 0 : open < 0)) {
      throw this.#error(
        line,
        position,
        "a :process in each event, because the calls do not alternate with their answers",
      );
    }
  }

  /** Other processes with names, which only report and never call, are no clients either. */
  #isNemesis({ process, type }: JepsenEvent, open: number): boolean {
    return this.#nemesisNames.includes(process) || (type === "info" && open < 0 && process !== nil);
  }

  #addNemesis(event: JepsenEvent, position: number): void {
    if (this.nemesis.length >= nemesisEventsMax) return;
    const { f, value } = event;
    const words = value === nil ? [] : [cutText(nemesisValueText(this.values, value), nemesisLengthMax)];
    const call =
      this.#nemesisCall?.f === f && this.#nemesisCall.process === event.process ? this.nemesis.pop() : undefined;
    this.#nemesisCall = call === undefined ? { f, process: event.process } : undefined;
    // The nemesis reports each fault twice: when it begins to make it, and with the result.
    const start = call ?? { position, atMs: knownMs(this.#msOf(event)), text: f === nil ? "" : this.values.text(f) };
    const added = words.filter((word) => !start.text.endsWith(word));
    this.nemesis.push({ ...start, text: [start.text, ...added].join(" ").trim().replace(/\s+/g, " ") });
  }

  #addCall(event: JepsenEvent, position: number): void {
    const row = this.length * rowLength;
    if (row === this.#rows.length) this.#rows = enlarged(this.#rows, rowLength);
    if (this.length > 0 && this.line(this.length - 1) === event.line) this.#isOneALine = false;
    if (this.length === 0) this.lacksProcesses = event.process === nil;
    const rows = this.#rows;
    rows[row + column.line] = event.line;
    rows[row + column.process] = event.process;
    rows[row + column.f] = event.f;
    rows[row + column.key] = event.key;
    rows[row + nodeColumn] = event.node ?? nil;
    rows[row + column.request] = event.value;
    rows[row + column.call] = position;
    rows[row + callMsColumn] = this.#msOf(event);
    if (event.lacksValue) this.withoutRequest.push(this.length);
    this.#open.set(event.process, this.length++);
  }

  #msOf({ timeNs }: JepsenEvent): number {
    if (timeNs === undefined) return noTime;
    this.#startNs ??= timeNs;
    return Math.max(0, timeNs - this.#startNs) / 1e6;
  }
}

const knownMs = (ms: number): number | undefined => (ms === noTime ? undefined : ms);
