/*
 * Reads the events of a Jepsen history, whatever its workload is, and pairs calls with returns. The file has one EDN map
 * or JSON object for each event, or log lines "process :type :operation value". Events of the nemesis are ignored.
 */
import { type EdnValue, ednElements, ednText, ednValue } from "./edn.ts";
import { FormatError, isFields, jsonTextsOf, linesOf, parseExactObject, shorten } from "./format.ts";

export interface JepsenEvent {
  readonly line: number;
  /** Orders the events; a file may have all of them in one line. */
  readonly position: number;
  /** A number for a client, a keyword such as ":nemesis" for others. */
  readonly worker: string;
  /** "invoke", "ok", "fail" or "info". */
  readonly type: string;
  /** The operation, for example "read". */
  readonly f: string;
  readonly key: EdnValue | undefined;
  readonly value: EdnValue;
}

const example = '{:process N, :type :invoke, :f :read, :value nil} or "N :invoke :read nil"';
/** The process can follow a date and the name of the logger. */
const logLine = /(?:^|\s)(\d+|:[\w-]+)\s+:(invoke|ok|fail|info)\s+:([\w-]+)(?:\s+(.*))?$/;
const ednStart = /^(?:[\s,]|;[^\n]*\n)*(?:[[(](?:[\s,]|;[^\n]*\n)*)?(?:#[\w./]+\s*)?\{[\s,]*:/;

export interface JepsenCall {
  readonly call: JepsenEvent;
  /** Undefined if the history ends before the return. */
  end: JepsenEvent | undefined;
}

export const looksLikeJepsen = (text: string): boolean =>
  isJson(text)
    ? hasJepsenFields(text)
    : ednStart.test(text) || logLine.test(text.trimStart().split("\n", 1)[0]?.trimEnd() ?? "");

const isJson = (text: string): boolean => /^\s*(?:\[\s*)?\{\s*"/.test(text);

function hasJepsenFields(text: string): boolean {
  const [first] = jsonTextsOf(text);
  return /"type"\s*:\s*":?(?:invoke|ok|fail|info)"/.test(first?.text ?? "");
}

/** Returns the events of clients. The `[key value]` pairs of jepsen.independent are split. @throws FormatError */
export function clientEventsOf(text: string): JepsenEvent[] {
  const events = isJson(text) ? eventsOfJson(text) : ednStart.test(text) ? eventsOfEdn(text) : eventsOfLog(text);
  const clients = events.filter((event) => !event.worker.startsWith(":"));
  const isIndependent = clients.every((event) => event.key === undefined && hasKeyInValue(event));
  return isIndependent ? clients.map(splitKey) : clients;
}

/** Sorted by call. @throws FormatError */
export function callsOf(events: readonly JepsenEvent[]): JepsenCall[] {
  const calls: JepsenCall[] = [];
  const open = new Map<string, JepsenCall>();
  for (const event of events) {
    const { line, worker, type, f } = event;
    const pending = open.get(worker);
    if (type === "invoke") {
      if (pending !== undefined)
        throw new FormatError(line, `a return of process ${worker} first, which has an open call`);
      const call = { call: event, end: undefined };
      open.set(worker, call);
      calls.push(call);
    } else if (pending?.call.f === f) {
      pending.end = event;
      open.delete(worker);
    } else {
      const has = pending === undefined ? "no open call" : `an open :${pending.call.f}`;
      throw new FormatError(line, `an open :${f} of process ${worker}, which has ${has}`);
    }
  }
  return calls;
}

/** Keywords are strings, with or without their colon. */
function eventsOfJson(file: string): JepsenEvent[] {
  return [...jsonTextsOf(file)].map(({ line, text }, position) => {
    const { process: worker, type, f, key, value } = parseExactObject(text, line);
    const isKnown = typeof type === "string" && /^:?(?:invoke|ok|fail|info)$/.test(type);
    if (!isKnown || typeof f !== "string" || (typeof worker !== "number" && typeof worker !== "string")) {
      throw new FormatError(line, `{"process": N, "type": "invoke", "f": "read", "value": null}, got ${shorten(text)}`);
    }
    return {
      line,
      position,
      worker: worker === "nemesis" ? ":nemesis" : String(worker),
      type: type.replace(/^:/, ""),
      f: f.replace(/^:/, ""),
      key: key === undefined || key === null ? undefined : ednOfJson(key),
      value: ednOfJson(value),
    };
  });
}

function ednOfJson(value: unknown): EdnValue {
  if (typeof value === "string") return { type: "string", text: value };
  if (Array.isArray(value)) return { type: "list", open: "[", items: value.map(ednOfJson) };
  if (!isFields(value)) return { type: "atom", text: String(value ?? "nil") };
  const names = Object.keys(value).sort((a, b) => (a < b ? -1 : 1));
  return { type: "map", entries: new Map(names.map((name) => [JSON.stringify(name), ednOfJson(value[name])])) };
}

function eventsOfEdn(text: string): JepsenEvent[] {
  const events: JepsenEvent[] = [];
  for (const { line, value } of ednElements(text)) {
    const entries = value.type === "map" ? value.entries : undefined;
    const [worker, type, f] = [":process", ":type", ":f"].map((name) => entries?.get(name));
    if (worker?.type !== "atom" || type?.type !== "atom" || f?.type !== "atom") {
      throw new FormatError(line, `${example}, got ${shorten(ednText(value))}`);
    }
    const isKnown = /^:(?:invoke|ok|fail|info)$/.test(type.text);
    if (!isKnown) throw new FormatError(line, `:invoke, :ok, :fail or :info, got ${type.text}`);
    events.push({
      line,
      position: events.length,
      worker: worker.text,
      type: type.text.slice(1),
      f: f.text.replace(/^:/, ""),
      key: entries?.get(":key"),
      value: entries?.get(":value") ?? nil,
    });
  }
  return events;
}

function eventsOfLog(text: string): JepsenEvent[] {
  const events: JepsenEvent[] = [];
  for (const { line, text: content } of linesOf(text)) {
    const found = logLine.exec(content);
    if (found === null)
      throw new FormatError(line, `${example}, got ${shorten(content)}`, events.length > 0 ? line : undefined);
    const [, worker = "", type = "", f = "", value = ""] = found;
    // A reason can follow the value, or stand in its place.
    events.push({
      line,
      position: events.length,
      worker,
      type,
      f,
      key: undefined,
      value: value === "" ? nil : ednValue(value, line),
    });
  }
  return events;
}

const nil: EdnValue = { type: "atom", text: "nil" };
export const isNil = (value: EdnValue): boolean => value.type === "atom" && value.text === "nil";

/** Whether the value can be `[key value]`. Only a failed or unknown operation may have something else in its place. */
function hasKeyInValue({ type, f, value }: JepsenEvent): boolean {
  if (value.type !== "list" || value.items.length !== 2) return type === "fail" || type === "info";
  if (f === "txn") return false;
  return f !== "cas" || value.items[1]?.type === "list";
}

function splitKey(event: JepsenEvent): JepsenEvent {
  const [key, value] = event.value.type === "list" ? event.value.items : [];
  return key === undefined || value === undefined ? event : { ...event, key, value };
}
