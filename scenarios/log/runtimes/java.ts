/*
 * The stack traces of the JVM.
 */
import { framesOf, type Runtime, reportLinesMax } from "./runtime.ts";

/** The JVM writes these words apart from the trace, so those of several threads can share a line. */
const threadWords = /^(?:Exception in thread ".*?" ?)+/;
const exceptionLine = /^(?:[\w$]+\.)*[\w$]*(?:Exception|Error|Throwable)\b[\w$]*(?::|$)/;
const frameLine = /^\s+at \S+\(.*\)/;
const causeWords = /^Caused by: /;
const messageLinesMax = 8;

const ownFrame =
  /^\s+at (?:\S+\/)?(?!(?:javax?|jdk|sun|kotlin|scala)\.)(?<name>[\w$.<>-]+)\((?:(?<file>[^:)]+):(?<line>\d+)\))?/;
const runtimeErrors =
  /\b(?:(?:NullPointer|\w*IndexOutOfBounds|ClassCast|Arithmetic|ConcurrentModification|NegativeArraySize|ArrayStore|IllegalMonitorState)Exception|StackOverflowError)\b/;

/** A chain of exceptions has its origin last. */
export const java: Runtime = {
  sign: /(?:^\s+|\\t)at \S+\(|^Exception in thread "/,
  lengthOf(head, following) {
    const isHead = (line: string): boolean => threadWords.test(line) || exceptionLine.test(line);
    // A logger writes the exception below its own message.
    const start = isHead(head) ? 0 : following(1).some((line) => exceptionLine.test(line)) ? 1 : undefined;
    if (start === undefined) return 0;
    let [end, messageAt] = [0, start];
    for (const [position, line] of [head, ...following(reportLinesMax)].entries()) {
      if (position <= start) continue;
      if (frameLine.test(line) || /^\s+\.\.\. \d+ /.test(line)) end = position + 1;
      else if (/^\s*(?:Caused by|Suppressed): /.test(line)) messageAt = position;
      else if (isHead(line) || messageAt < end || position > messageAt + messageLinesMax) break;
    }
    return end;
  },
  read({ head, message: logged, rest }) {
    const first = logged.replace(threadWords, "");
    const isOfThread = threadWords.test(head);
    if (!rest.some((line) => frameLine.test(line)) && !(isOfThread && exceptionLine.test(first))) return undefined;
    const isOrigin = (line: string): boolean => causeWords.test(line) || exceptionLine.test(line);
    const origins = rest.filter(isOrigin).map((line) => line.replace(causeWords, ""));
    const message = [first, ...origins.slice(-1)].join(": ");
    // The frames that an origin shares with its wrapper are left out.
    const ofOrigin = framesOf(rest.slice(rest.findLastIndex(isOrigin) + 1), ownFrame);
    const frames = (ofOrigin.length > 0 ? ofOrigin : framesOf(rest, ownFrame)).map((frame) => {
      const parts = frame.function?.replace(/lambda\$|\$\d+/g, "").split(".") ?? [];
      return {
        ...frame,
        function: parts.slice(-2).join("."),
        file: frame.file && [...parts.slice(0, -2), frame.file].join("/"),
      };
    });
    const thrown = origins.at(-1) ?? first;
    const kind = /\bAssertionError\b/.test(thrown)
      ? "assertion"
      : runtimeErrors.test(thrown)
        ? "runtimeError"
        : "error";
    const ends = isOfThread || /\buncaught exception/i.test(first) ? "thread" : "unknown";
    return { kind, ends, message, thrown, origins: [first, ...origins], frames };
  },
};

const crashHead = /^# A fatal error has been detected by the Java Runtime/;

/** The report with which the JVM aborts after a fault in machine code. */
export const jvm: Runtime = {
  sign: crashHead,
  lengthOf: (head, following) =>
    crashHead.test(head) ? 1 + [...following(reportLinesMax), ""].findIndex((line) => !line.startsWith("#")) : 0,
  read({ head, rest }) {
    if (!crashHead.test(head)) return undefined;
    const text = rest.join("\n");
    const [, fault = "fatal error"] = /^# +(SIG[A-Z]+|Internal Error)/m.exec(text) ?? [];
    const [, name, offset] = /^# C +\[.*\] +(\w+)\+(0x\w+)/m.exec(text) ?? [];
    const frames = name === undefined ? [] : [{ function: name, offset: Number(offset) }];
    return { kind: "runtimeError", ends: "process", message: `${fault} in the JVM`, frames };
  },
};
