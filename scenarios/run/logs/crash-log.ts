/*
 * Turns the log of a process that has ended by itself into a violation, for any server.
 */

import type { Violation } from "../../check/verdict.ts";
import { areApartInLog, endReasonOf, withoutOutlivedErrors } from "../../history/logs/end-reason.ts";
import { entriesIn, type LogEntry } from "../../history/logs/entries.ts";
import { printable } from "../../history/logs/identity.ts";
import { jsonFieldsOf, logLineOf } from "../../history/logs/lines.ts";
import { codeFrameText, isHelper, isVagueAt, type Place, placeOf, placeText } from "../../history/logs/places.ts";
import { withoutPrefixes } from "../../history/logs/prefixes.ts";
import { followsPanic } from "../../history/logs/runtimes/expected.ts";
import type { CodeFrame } from "../../history/logs/runtimes/runtime.ts";
import { signatureText, wordsOfEntries } from "../../history/logs/signature.ts";
import { isAssertionLine } from "../assertions.ts";
import { isBug } from "../excuses/excuse.ts";
import { type Exit, isSignal, type StackFrame, statusText } from "../exit.ts";

export const noSpaceLine = /no space left on device|disk quota exceeded|disk is full/i;

const ownLinesOf = (log: readonly string[]): string[] => log.filter((line) => !isAssertionLine(line));
const ownEntriesOf = (log: readonly string[]): LogEntry[] => entriesIn(withoutPrefixes(ownLinesOf(log)));

/** The message that says why the process has ended, or else its last one. Undefined for an empty log. */
export function crashReasonIn(log: readonly string[]): string | undefined {
  const entries = ownEntriesOf(log);
  const entry = endReasonOf(entries)?.reason ?? entries.at(-1);
  return entry && shortened(entry.message || entry.lines.join(" "));
}

/** A panic that only follows from the one before it would give all bugs the same cause. */
function withoutLaterPanics(entries: readonly LogEntry[]): LogEntry[] {
  const follows = ({ exception }: LogEntry, position: number): boolean =>
    exception !== undefined && followsPanic(exception) && entries[position - 1]?.exception !== undefined;
  return entries.filter((entry, position) => !follows(entry, position));
}

/** The entry that says why the process has ended. */
export const endingEntryIn = (log: readonly string[]): LogEntry | undefined =>
  endReasonOf(withoutLaterPanics(ownEntriesOf(log)))?.reason;

/** Whether the process has ended because of a bug, such as a nil pointer or a broken assertion. */
export const isRuntimeError = (log: readonly string[]): boolean => isBug({ exception: endingEntryIn(log)?.exception });

/**
 * The violation of a member that ended by itself.
 *
 * @param end.wasAsked it had got SIGTERM
 * @param written the last lines that its process wrote
 */
export function crashViolation(
  member: string,
  end: Exit & { readonly endedAtMs: number; readonly wasAsked?: boolean },
  written: readonly string[],
): Violation {
  const { status, endedAtMs, wasAsked, stopSignal = "SIGTERM" } = end;
  const how = statusText(status);
  const log = ownLinesOf(written);
  const entries = entriesIn(log);
  const reasons = reasonsOfEnd(end, written);
  const [reason] = reasons;
  const place = placeOfEnd(end, reason);
  const unexplained = place.length === 0 ? `${how} without a logged reason` : how;
  const words = reason === undefined ? unexplained : wordsOfEntries(reasons);
  const signature = { words, place };
  const isVague = reason === undefined ? place.length === 0 : reason.exception && isVagueAt(place, reason.exception);
  const who = end.isChild ? `the child process ${end.program} of ${member}` : member;
  const where = place.length === 0 ? "" : ` in ${placeText(place)}`;
  const stack = [reason && stackOf(reason), ...nativeLinesOf(end)].filter(Boolean).join("\n");
  return {
    rule: wasAsked ? "shutdown-error" : "members-stay-up",
    text: `${who} ${wasAsked ? `failed after ${stopSignal}` : "ended by itself"} at ${Math.round(endedAtMs)} ms (${how})${where}; ${logText(reasons, entries.at(-1))}`,
    calls: [],
    watches: [],
    member,
    endedAtMs,
    logged: reasons.map((it) => ({ member, text: quoted(it) })),
    ...lastWordsOf(log),
    identity: signatureText(signature),
    signature,
    ...(isVague && { isVague }),
    ...(stack && { stack }),
  };
}

/** A process ends within this time after its last words, unless it shuts down in order. */
const lastWordsMs = 100;
/** A process that runs for longer after an exception has survived it. */
const survivesAfterMs = 1_000;

/** The entries that say why the process has ended, the most probable one first. */
export function reasonsOfEnd({ status, logAgesMs }: Exit, written: readonly string[]): LogEntry[] {
  const agesMs = logAgesMs && written.flatMap((line, at) => (isAssertionLine(line) ? [] : logAgesMs.slice(at, at + 1)));
  const isOlder = ({ position, lines }: LogEntry, limitMs: number): boolean =>
    agesMs?.slice(position, position + lines.length).every((ageMs, at) => ageMs > limitMs || lines[at] === "") === true;
  const all = ownEntriesOf(written);
  const isSurvived = (entry: LogEntry): boolean =>
    (entry.exception?.ends === "thread" ||
      (entry.exception?.ends === "process" && status.type === "code" && entry !== all.at(-1))) &&
    isOlder(entry, survivesAfterMs);
  const entries = withoutLaterPanics(all.filter((entry) => !isSurvived(entry)));
  const areApart = (first: LogEntry, second?: LogEntry): boolean =>
    agesMs === undefined
      ? areApartInLog(first, second ?? all.at(-1) ?? first)
      : isOlder(first, lastWordsMs + ((second && agesMs[second.position]) ?? 0));
  const found = endReasonOf(withoutOutlivedErrors(entries, areApart));
  if (found === undefined) return [];
  const { reason, isGuess } = found;
  if (status.type === "signal" && reason.exception?.ends !== "process") {
    // A signal gives a process no time to log, so only a runtime's report or a fatal line can explain one.
    const isFatal = reason.level === "fatal" || (reason.exception?.ends === "thread" && reason === entries.at(-1));
    return isSignal(status, "SIGABRT") && isFatal && !isOlder(reason, survivesAfterMs) ? [reason] : [];
  }
  if (isGuess && all.every((entry) => isOlder(entry, lastWordsMs))) return [];
  // The lines after an uncaught exception are those of other threads, or of the shutdown that it has begun.
  if (reason.exception !== undefined && reason.exception.ends !== "unknown") {
    return [reason, ...found.others.filter(({ position }) => position < reason.position)];
  }
  const leadMs = (agesMs?.[reason.position] ?? 0) + lastWordsMs;
  return [reason, ...found.others.filter((entry) => reason.exception !== undefined || !isOlder(entry, leadMs))];
}

/** A failure passes through fewer functions of the libraries of C and C++. */
const opaqueFramesMax = 12;

/** The log's frames come first, because all worlds have them. An assertion in C names only the innermost one. */
function placeOfEnd({ status, stack = [] }: Exit, reason: LogEntry | undefined): Place {
  const native = stack.filter(({ isOwn }) => isOwn).map(codeFrameOf);
  const { exception } = reason ?? {};
  // In a static program without symbols, any number of the innermost frames may be those of the C library.
  const isOpaque = stack.every((frame) => frame.isOwn && frame.function === undefined);
  if (isOpaque && exception?.frames[0] === undefined) return native.slice(0, opaqueFramesMax);
  if (exception === undefined) {
    if (!isSignal(status, "SIGABRT", "SIGILL", "SIGTRAP")) return native.slice(0, 1);
    const place = placeOf({ kind: "panic", frames: native });
    // A function may abort or trap for many callers, whatever its name is.
    return reason === undefined && place.length === 1 ? native.slice(0, 2).reverse() : place;
  }
  const [first, second] = exception.frames;
  const callers = native.filter((frame) => !isHelper(frame));
  if (first === undefined) return placeOf({ ...exception, frames: native });
  if (second !== undefined) return placeOf(exception);
  return placeOf({
    ...exception,
    frames: [{ ...first, function: first.function ?? callers[0]?.function }, ...callers],
  });
}

/** The offset counts from the function, if there is one. */
const codeFrameOf = ({ function: name, module, offset }: StackFrame): CodeFrame =>
  name === undefined ? { file: module, offset } : { function: name, offset };

function nativeLinesOf({ status, program, stack, fault, lastCalls }: Exit): string[] {
  if (stack === undefined) return [];
  const address = fault === undefined ? "" : `, for the address 0x${fault.address.toString(16)}`;
  return [
    `${statusText(status)} in ${program}${address}`,
    ...stack.map((frame) => `    at ${codeFrameText(codeFrameOf(frame))}`),
    ...(lastCalls === undefined ? [] : ["its last system calls:", ...lastCalls.map((call) => `    ${call}`)]),
  ];
}

/** Faultline rewords some messages, such as a failed assertion of C. The report then quotes the most similar line instead. */
function quoted({ message, lines }: LogEntry): string {
  const words = message.split(/\W+/);
  const countIn = (text: string): number => words.filter((word) => text.includes(word)).length;
  if (countIn(lines.join("\n")) === words.length) return shortened(message);
  return shortened(logLineOf(lines.reduce((best, line) => (countIn(line) > countIn(best) ? line : best))).message);
}

function logText(reasons: readonly LogEntry[], last: LogEntry | undefined): string {
  if (reasons.length > 0) return `its log says: ${reasons.map(quoted).join("; also: ")}`;
  return last === undefined ? "its log is empty" : `its log names no reason, and ends with: ${quoted(last)}`;
}

/** The lines of an entry for a report. Undefined if it has no stack. */
export function stackOf({ lines, stack }: LogEntry): string | undefined {
  if (stack !== undefined || lines.length === 1 || lines.some((line) => line.startsWith("goroutine ")))
    return stackFrom(lines);
  // Python has the failure at the end of its report, and most others at the beginning.
  const half = stackLinesMax / 2;
  const shown = lines.length > stackLinesMax ? [...lines.slice(0, half), "…", ...lines.slice(-half)] : lines;
  return shown.map(cut).join("\n").trimEnd();
}

const plainFailure = /^(panic:|fatal error:|faultline:|flag provided but |flag needs |invalid value |[A-Z]\w*Error: )/;
const jsonFailure = /^\{"level":"(panic|fatal)"/;

/** The last panic or fatal line, or else the last line. */
function lastWordsOf(log: readonly string[]): Pick<Violation, "message" | "place"> {
  const isFailure = (line: string): boolean => plainFailure.test(line.trim()) || jsonFailure.test(line.trim());
  // Go indents the panics of deferred functions, which only follow from the first one.
  const failure = log.findLastIndex((line) => isFailure(line) && !line.startsWith("\tpanic: "));
  const start = failure >= 0 ? failure : log.findLastIndex((line) => line.trim() !== "");
  const line = log[start]?.trim();
  if (line === undefined) return { message: "its log is empty" };
  const message = cut(logMessageOf(line));
  const firstPanic = stackFrom(log.slice(start))?.split("\npanic(").at(-1) ?? "";
  const place = message.includes("runtime error: ") ? failedFunctionOf(firstPanic) : undefined;
  return { message, ...(place && { place }) };
}

/** The innermost function of a stack of Go that is not in its runtime. */
const failedFunctionOf = (stack: string): string | undefined =>
  /^(?!runtime[./]|panic\()(?:\S*\/)?(\w+\.[^\s/]+)\([^()]*\)$/m.exec(stack)?.[1];

const stackLinesMax = 60;

/**
 * The stack in a field of the first line, or else in the plain lines that follow it. Of a Go program it is that of the
 * goroutine that failed. Undefined if there is none.
 */
function stackFrom([first = "", ...rest]: readonly string[]): string | undefined {
  const following = rest.slice(0, stackLinesMax);
  const goroutine = following.findIndex((line) => line.startsWith("goroutine "));
  const end = following.findIndex((line, at) => line.startsWith("{") || (at > goroutine && line.trim() === ""));
  const frames = logLineOf(first).stack?.split("\n") ?? following.slice(0, end < 0 ? undefined : end);
  if (frames.length === 0) return undefined;
  return [logMessageOf(first), ...frames.slice(0, stackLinesMax)].map(cut).join("\n");
}

const quotedMax = 300;
const cut = (text: string): string => (text.length > quotedMax ? `${text.slice(0, quotedMax)}…` : text);

/** A server's words for one line of a report. */
export const shortened = (text: string): string => printable(cut(text).replaceAll("\t", " "));

/** The message of a line of etcd, with its error. Any other line stays as it is. */
export function logMessageOf(line: string): string {
  const { msg, error } = jsonFieldsOf(line) ?? {};
  if (typeof msg !== "string") return line;
  return typeof error === "string" ? `${msg}: ${error}` : msg;
}
