/*
 * Finds the reason of a crash in the log of any server. A line is JSON with a level, or plain text.
 */

import type { Violation } from "../check/verdict.ts";
import { isRecord } from "../shape.ts";

export const noSpaceLine = /no space left on device|disk quota exceeded|disk is full/i;

/** The last panic or fatal line, or else the last line. Undefined for an empty log. */
export function crashReasonIn(log: readonly string[]): string | undefined {
  const [telling] = fromCrashReason(log);
  return telling === undefined ? undefined : shortened(logMessageOf(telling.trim()));
}

function fromCrashReason(log: readonly string[]): readonly string[] {
  const isFailure = (line: string): boolean => plainFailure.test(line.trim()) || jsonFailure.test(line.trim());
  // Go indents the panics of deferred functions, which only follow from the first one.
  const failure = log.findLastIndex((line) => isFailure(line) && !line.startsWith("\tpanic: "));
  const start = failure >= 0 ? failure : log.findLastIndex((line) => line.trim() !== "");
  return start < 0 ? [] : log.slice(start);
}

/**
 * The violation of a member that ended by itself.
 *
 * @param end.how the exit code or the signal
 * @param log the last lines that its process wrote
 */
export function crashViolation(
  member: string,
  end: { readonly how: string; readonly endedAtMs: number },
  log: readonly string[],
): Violation {
  const { how, endedAtMs } = end;
  const words = crashReasonIn(log);
  const message = words ?? "its log is empty";
  const text = `${member} ended by itself at ${Math.round(endedAtMs)} ms (${how}); ${words === undefined ? "" : "last log message: "}${message}`;
  const stack = stackFrom(fromCrashReason(log));
  // A program may recover from a panic, and raise another. The first one stands last in the stack.
  const place = message.includes("runtime error: ")
    ? failedFunctionOf(stack?.split("\npanic(").at(-1) ?? "")
    : undefined;
  return {
    rule: "members-stay-up",
    text,
    calls: [],
    watches: [],
    member,
    message,
    endedAtMs,
    ...(stack && { stack }),
    ...(place && { place }),
  };
}

/** Go's runtime errors have the same text wherever they occur, so only the first function of the program tells them apart. */
export const failedFunctionOf = (stack: string): string | undefined =>
  /^(?!runtime[./]|panic\()(?:\S*\/)?(\w+\.[^\s/]+)\([^()]*\)$/m.exec(stack)?.[1];

const stackLinesMax = 60;

/**
 * The stack in a field of the first line, or else in the plain lines that follow it. Of a Go program it is that of the
 * goroutine that failed. Undefined if there is none.
 */
export function stackFrom([first = "", ...rest]: readonly string[]): string | undefined {
  const { stacktrace, stack = stacktrace } = fieldsOf(first);
  const following = rest.slice(0, stackLinesMax);
  const goroutine = following.findIndex((line) => line.startsWith("goroutine "));
  const end = following.findIndex((line, at) => line.startsWith("{") || (at > goroutine && line.trim() === ""));
  const frames = typeof stack === "string" ? stack.split("\n") : following.slice(0, end < 0 ? undefined : end);
  if (frames.length === 0) return undefined;
  return [logMessageOf(first), ...frames.slice(0, stackLinesMax)].map(shortened).join("\n");
}

const quotedMax = 300;
export const shortened = (text: string): string => (text.length > quotedMax ? `${text.slice(0, quotedMax)}…` : text);

const plainFailure = /^(panic:|fatal error:|faultline:|flag provided but |flag needs |invalid value |[A-Z]\w*Error: )/;
const jsonFailure = /^\{"level":"(panic|fatal)"/;

/** The message of a line, with its error. */
export function logMessageOf(line: string): string {
  const { msg, error } = fieldsOf(line);
  if (typeof msg !== "string") return line;
  return typeof error === "string" ? `${msg}: ${error}` : msg;
}

/** Empty for a plain line. */
function fieldsOf(line: string): { readonly [field: string]: unknown } {
  if (!line.startsWith("{")) return {};
  try {
    const fields: unknown = JSON.parse(line);
    return isRecord(fields) ? fields : {};
  } catch {
    return {}; // The process died while writing this line, so it counts as plain: a part of it is better than nothing.
  }
}
