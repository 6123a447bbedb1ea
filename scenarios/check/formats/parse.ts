/*
 * Parses a history of any known format from the pieces of its text, and detects the format from its beginning.
 */

import { unreachable } from "../../../core/index.ts";
import type { HistoryEvent } from "../../history/history.ts";
import { type Fields, JsonRecords, type JsonSink } from "../../history/text/json-records.ts";
import { FormatError, type RecordReader, shorten, TextFeed, UnreadableHistory } from "../../history/text/records.ts";
import { withoutInventedRoles } from "../../history/upgrade.ts";
import { JepsenCalls } from "../jepsen/calls.ts";
import { EdnEvents, eventExample, isJepsenObject, jsonEvents, LogEvents } from "../jepsen/events.ts";
import { ofCut } from "../jepsen/omissions.ts";
import { type Workload, workloadOf } from "../jepsen/workload.ts";
import { eventOf } from "./faultline.ts";
import { type FormatName, formatNames, type ParsedHistory } from "./format.ts";
import { modelEventsOf } from "./jepsen-model-calls.ts";
import { KvJsonl } from "./kv-jsonl.ts";
import { isModelCall, ModelCalls } from "./model-calls.ts";
import { isRobustnessObject, RobustnessReport } from "./robustness.ts";

export interface ParseOptions {
  /** Default: detected from the beginning of the text. */
  readonly format?: FormatName | undefined;
  /** The workload of a Jepsen history. Default: detected from its operations and values. */
  readonly workload?: Workload | undefined;
  /** True: a model of the user's own will check it. A Jepsen history then needs no workload, and becomes `calls`. */
  readonly forModel?: boolean | undefined;
}

/** The syntax is decided when this many characters after the first blanks are there. */
const headLength = 65_536;
const jsonStart = /^\s*(?:\[\s*)?\{\s*"/;
const ednStart = /^(?:[\s,]|;[^\n]*\n)*(?:[[(](?:[\s,]|;[^\n]*\n)*)?(?:#_|#?[\w./-]*\s*\{(?:[\s,]|;[^\n]*\n)*[:#])/;

/** Its methods throw FormatError with the line and what was expected there, or UnreadableHistory. */
export class HistoryParser {
  /** Undefined as long as the text has not shown it. */
  format: FormatName | undefined;
  readonly #workload: Workload | undefined;
  readonly #isForModel: boolean;
  readonly #feed: TextFeed;
  #reader: RecordReader | undefined;
  #records: JsonSink | undefined;
  /** Returns the contents after the last record. */
  #contents: (() => ParsedHistory) | undefined;

  constructor({ format, workload, forModel = false }: ParseOptions) {
    this.format = format;
    this.#workload = workload;
    this.#isForModel = forModel;
    const lineOf = (): number => this.#reader?.line ?? 1;
    this.#feed = new TextFeed({
      get line() {
        return lineOf();
      },
      read: (text, isLast) => {
        this.#reader ??= this.#readerFor(text, isLast);
        return this.#reader?.read(text, isLast) ?? 0;
      },
    });
  }

  push(piece: string): void {
    this.#feed.push(piece);
  }

  end(): ParsedHistory {
    this.#feed.end();
    if (this.#contents === undefined)
      throw new UnreadableHistory("is empty; give a history with at least one operation");
    return this.#contents();
  }

  #readerFor(text: string, isLast: boolean): RecordReader | undefined {
    const head = text.trimStart().slice(0, headLength);
    if (head === "" || (head.length < headLength && !isLast)) return undefined;
    if (jsonStart.test(head) || (this.format ?? "jepsen") !== "jepsen") {
      return new JsonRecords((fields, line, record) => {
        this.#records ??= this.#recordsOf(this.format ?? formatOf(fields, this.#isForModel));
        this.#records(fields, line, record);
      });
    }
    const calls = new JepsenCalls();
    if (ednStart.test(head)) {
      this.format = "jepsen";
      this.#contents = () => this.#jepsen(calls);
      return new EdnEvents(calls);
    }
    const log = new LogEvents(calls);
    this.#contents = () => {
      if (calls.length > 0 || calls.nemesis.length > 0) return this.#jepsen(calls, log);
      if (this.format !== undefined) throw new FormatError(1, eventExample);
      const remedy = `remove what precedes the first operation, or give --format ${formatNames.join("|")}`;
      throw new UnreadableHistory(`has a format that is not recognized: it begins with "${shorten(head)}"; ${remedy}`);
    };
    return log;
  }

  #recordsOf(format: FormatName): JsonSink {
    this.format = format;
    switch (format) {
      case "faultline": {
        const events: HistoryEvent[] = [];
        this.#contents = () => ({ type: "events", events: withoutInventedRoles(events) });
        return (fields, line) => events.push(eventOf(fields, line));
      }
      case "kv-jsonl": {
        const store = new KvJsonl();
        this.#contents = () => ({ type: "events", events: store.events() });
        return (fields, line) => store.add(fields, line);
      }
      case "calls": {
        const calls = new ModelCalls();
        this.#contents = () => ({ type: "events", events: calls.events(), withoutOutput: calls.withoutOutput });
        return (fields, line) => calls.add(fields, line);
      }
      case "jepsen": {
        const calls = new JepsenCalls();
        this.#contents = () => this.#jepsen(calls);
        return jsonEvents(calls);
      }
      case "etcd-robustness": {
        const report = new RobustnessReport();
        this.#contents = () => report.contents();
        return report.recordsOf("input");
      }
      default:
        return unreachable(format);
    }
  }

  #jepsen(calls: JepsenCalls, log?: LogEvents): ParsedHistory {
    this.format = "jepsen";
    const ofLog = log && { otherLines: log.otherLines, openLine: log.openLine, damagedLine: log.damagedLine() };
    if (this.#isForModel) {
      const events = modelEventsOf(calls);
      this.format = "calls";
      const idsOf = (indexes: readonly number[]): number[] => indexes.map((it) => calls.id(it));
      const omissions = ofCut(calls).map((it) => ({ ...it, calls: idsOf(it.calls) }));
      const timesById = () => new Map(Array.from({ length: calls.length }, (_, at) => [calls.id(at), calls.at(at)]));
      return { type: "events", events, withoutOutput: idsOf(calls.withoutValue), omissions, timesById, ...ofLog };
    }
    const workload = workloadOf(calls, this.#workload);
    return { type: "jepsen", calls, workload, otherLines: 0, ...ofLog };
  }
}

function formatOf(first: Fields, isForModel: boolean): FormatName {
  if (isJepsenObject(first)) return "jepsen";
  if (isForModel && !("type" in first)) return "calls";
  if (isRobustnessObject(first)) return "etcd-robustness";
  if (isModelCall(first)) return "calls";
  return first["type"] === "meta" && !("scenario" in first) ? "kv-jsonl" : "faultline";
}
