/*
 * Brings the messages and the log lines of a run into one form, in which two runs can be compared.
 */

import { cutText } from "../../../../core/text.ts";
import type { HistoryEvent } from "../../../history/history.ts";
import { hasFields, logLineOf } from "../../../history/logs/lines.ts";
import { withoutStacks } from "../../../history/logs/stack-lines.ts";
import { isOpaque } from "../../../history/message-text.ts";
import type { TraceEvent } from "../../../history/trace.ts";
import { kindOf } from "../folder.ts";

/** A run with all its messages and log lines. */
export interface RecordedRun {
  readonly history: readonly HistoryEvent[];
  readonly trace: readonly TraceEvent[];
  /** The times at which a suite has sent the requests that its violation names. */
  readonly requestsMs?: readonly number[];
}

/** A message or a log line. */
export interface Output {
  /** The arrival of a message, or its sending if it never arrives. */
  readonly event: TraceEvent;
  readonly atMs: number;
  readonly sentMs: number;
  /** What a step quotes. */
  readonly words: string;
  /** Its text without values. That of a reply begins with the template of its request. */
  readonly template: string;
  /** Its numbers and generated names, without times and ports. */
  readonly values: readonly string[];
  readonly request: Output | undefined;
}

/** Of a longer run, a report reads only the beginning. */
export const outputsMax = 100_000;
const lineLengthMax = 1_000;
/** A long text is cut at a place that depends on its values, so all after its first words counts as one value. */
const firstWords = /^(?:[^a-z\d]*[a-z\d]+){0,60}[^a-z\d]*/i;

const incidental =
  /\b[A-Z][a-z]{2}, \d\d \w{3} \d{4}|\d\d\/\w{3}\/\d{4}:?|\d{4}[-/]\d\d[-/]\d\dT?|\d\d:\d\d:\d\d[.,\d]*Z?|\b\d+(?:\.\d+)? ?(?:[nµum]?s|seconds)\b|(?<=\.\d{1,3}(?::|', )|port[ =])[3-6]\d{4}\b/g;
const word = /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}|\d+(?:\.\d+)+|[a-z\d]+/gi;
const value = /\d|^[a-f]{6,}$|[a-z][A-Z]{2,}[a-z].*[A-Z]/;

/** In the order of their events. Messages within one machine are left out, unless a violation names them. */
export function outputsOf({ trace, requestsMs = [] }: RecordedRun): Output[] {
  const arrived = new Set(trace.flatMap(({ kind, message }) => (kind === "receive" ? message : [])));
  const ownLines = new Set(
    withoutStacks(trace.flatMap(({ isLog, text }) => (isLog && !text.startsWith("faultline: ") ? text : []))),
  );
  const sentMs = new Map<number | undefined, number>();
  const messages = new Map<number | undefined, Output>();
  const outputs: Output[] = [];
  for (const event of trace) {
    const { kind, message, isLog, lane, to, text, atMs = 0, answers } = event;
    if (kind === "send") sentMs.set(message, atMs);
    const isInner = lane === to && !messages.has(answers) && !isAmong(sentMs.get(message) ?? atMs, requestsMs);
    if (isLog ? !ownLines.has(text) || !/\w/.test(text) : isInner || (kind === "send" && arrived.has(message)))
      continue;
    const request = messages.get(answers);
    const output = { event, atMs, sentMs: sentMs.get(message) ?? atMs, request, ...partsOf(event, request) };
    if (message !== undefined) messages.set(message, output);
    if (outputs.push(output) === outputsMax) break;
  }
  return outputs;
}

/** A trace rounds its times. */
export const isAmong = (atMs: number, timesMs: readonly number[]): boolean =>
  timesMs.some((it) => Math.abs(it - atMs) < 0.002);

function partsOf({ isLog, text, label = text, checksum }: TraceEvent, request: Output | undefined) {
  // The fields of a structured line say which order or key it is about.
  const words = isLog ? cutText((!hasFields(text) && logLineOf(text).message) || text, lineLengthMax) : label;
  const plain = words.replace(incidental, "");
  const start = firstWords.exec(plain)?.[0] ?? "";
  const values = [...(request?.values ?? []), `${checksum} ${plain.slice(start.length)}`];
  const take = (found: string): string => {
    if (!value.test(found)) return found;
    values.push(found);
    return "\0";
  };
  const own = isOpaque(words) ? words.replace(/\).*/, ")") : start.replace(word, take);
  return { words, values, template: `${isLog ? "log" : (request?.template ?? "send")} ${own}` };
}

/** The start of the first command after the set-up, or 0 if the run has none. */
export const loadMsOf = ({ history }: RecordedRun): number =>
  history
    .filter((event) => event.type === "program")
    .find(({ kind, caller }) => kind === "started" && kindOf(caller) !== "first")?.atMs ?? 0;
