/*
 * The stack traces of the JVM.
 */
import { framesOf, type Runtime, reportLinesMax } from "./runtime.ts";

/** The JVM writes these words apart from the trace, so those of several threads can share a line. */
const threadWords = /^(?:Exception in thread ".*?" ?)+/;
/** What the handlers of Cassandra, ZooKeeper, Kafka and others log for a dead thread. */
const handlerWords =
  /\b(?:uncaught (?:exception|error in thread)|exception in thread (?:"|Thread\[)|exception occurred from thread |thread (?:Thread\[.*\]|\S+) died\b)/i;
const exceptionLine = /^(?:(?:[\w$]+\.)*[\w$]*(?:Exception|Error|Throwable)\b|(?:[a-z]\w*\.)+[A-Z])[\w$]*(?::|$)/;
/** Without a package and a usual name, only the frame below it shows that this is a class. */
const anyClass = /^[\w$.]+(?:: |$)/;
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
  proof: /Exception in thread (?:"|Thread\[)|Thread\[.*\] died|(?:\t|#011)at \S+\(\w+\.java:\d+\)/,
  lengthOf(head, following) {
    const isHead = (line: string): boolean => threadWords.test(line) || exceptionLine.test(line);
    // A logger writes the exception below its own message.
    const [next, frame] = following(2);
    const isOfHandler = frame !== undefined && frameLine.test(frame) && handlerWords.test(head);
    const isAbove = next !== undefined && (isOfHandler ? anyClass : exceptionLine).test(next);
    const start = isHead(head) ? 0 : isAbove ? 1 : undefined;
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
    const isBelowMessage = !isOfThread && !exceptionLine.test(first) && rest[0] !== undefined && anyClass.test(rest[0]);
    const isOrigin = (line: string, position: number): boolean =>
      causeWords.test(line) || exceptionLine.test(line) || (isBelowMessage && position === 0);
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
    const ends = isOfThread || handlerWords.test(first) ? "thread" : "unknown";
    return { kind, ends, message, thrown, origins: isBelowMessage ? origins : [first, ...origins], frames };
  },
};

const crashHead = /^# A fatal error has been detected by the Java Runtime/;

/** The report with which the JVM aborts after a fault in machine code. */
export const jvm: Runtime = {
  proof: /A fatal error has been detected by the Java Runtime/,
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
