/*
 * Turns the log of a process that has ended by itself into a violation, for any server.
 */

import type { Violation } from "../../check/verdict.ts";
import { type EndReason, endReasonOf } from "../../log/end-reason.ts";
import { entriesIn, type LogEntry } from "../../log/entries.ts";
import { identityOf, printable } from "../../log/identity.ts";
import { jsonFieldsOf, logLineOf } from "../../log/lines.ts";
import { isAssertionLine } from "../assertions.ts";
import { type Exit, statusText } from "../exit.ts";

export const noSpaceLine = /no space left on device|disk quota exceeded|disk is full/i;

const ownLinesOf = (log: readonly string[]): string[] => log.filter((line) => !isAssertionLine(line));

/** The message that says why the process has ended, or else its last one. Undefined for an empty log. */
export function crashReasonIn(log: readonly string[]): string | undefined {
  const entries = entriesIn(ownLinesOf(log));
  const entry = endReasonOf(entries)?.reason ?? entries.at(-1);
  return entry && shortened(entry.message || entry.lines.join(" "));
}

/** Whether the runtime of its language has ended the process because of a bug, such as a nil pointer. */
export const isRuntimeError = (log: readonly string[]): boolean =>
  endReasonOf(entriesIn(ownLinesOf(log)))?.reason.isRuntimeError === true;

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
  const { status, endedAtMs, wasAsked } = end;
  const how = statusText(status);
  const log = ownLinesOf(written);
  const entries = entriesIn(log);
  const ofLog = endReasonOf(entries);
  // A signal gives a process no time to log, so an ordinary line before it explains nothing.
  const found = status.type === "signal" && ofLog?.isGuess ? undefined : ofLog;
  const last = entries.at(-1);
  const without = last === undefined ? "its log is empty" : `its log names no reason, and ends with: ${quoted(last)}`;
  const words = found === undefined ? without : wordsOf(found);
  const stack = found && stackFrom(found.reason.lines);
  return {
    rule: wasAsked ? "shutdown-error" : "members-stay-up",
    text: `${member} ${wasAsked ? "failed after SIGTERM" : "ended by itself"} at ${Math.round(endedAtMs)} ms (${how}); ${words}`,
    calls: [],
    watches: [],
    member,
    endedAtMs,
    logged: (found === undefined ? [] : [found.reason, ...found.others]).map((it) => ({ member, text: quoted(it) })),
    ...lastWordsOf(log),
    ...(found === undefined ? { identity: `${how} without a logged reason`, isVague: true } : identityOfEnd(found)),
    ...(stack && { stack }),
  };
}

const quoted = ({ message }: LogEntry): string => shortened(message);

const wordsOf = ({ reason, others }: EndReason): string =>
  [`its log says: ${quoted(reason)}`, ...others.map(quoted)].join("; also: ");

/** A runtime error has the same text wherever it occurs, so only its function tells two of them apart. */
export function identityOfEnd({ reason, others }: Omit<EndReason, "isGuess">): Pick<Violation, "identity" | "isVague"> {
  const all = [reason, ...others].map(({ message }) => identityOf(message.replace(/ \[recovered.*\]$/, "")));
  const words = [...new Set(all)].join("; ");
  if (reason.function !== undefined) return { identity: `${words} at ${printable(reason.function)}` };
  return { identity: words, ...(reason.isRuntimeError && { isVague: true }) };
}

const plainFailure = /^(panic:|fatal error:|faultline:|flag provided but |flag needs |invalid value |[A-Z]\w*Error: )/;
const jsonFailure = /^\{"level":"(panic|fatal)"/;

/** The last panic or fatal line, or else the last line. The causes of earlier releases consist of these two fields. */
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
export const failedFunctionOf = (stack: string): string | undefined =>
  /^(?!runtime[./]|panic\()(?:\S*\/)?(\w+\.[^\s/]+)\([^()]*\)$/m.exec(stack)?.[1];

const stackLinesMax = 60;

/**
 * The stack in a field of the first line, or else in the plain lines that follow it. Of a Go program it is that of the
 * goroutine that failed. Undefined if there is none.
 */
export function stackFrom([first = "", ...rest]: readonly string[]): string | undefined {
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
