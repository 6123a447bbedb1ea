/*
 * The errors that Node prints: those that end it, and those that a program logs.
 */
import { namesConnection } from "./expected.ts";
import { type Exception, framesOf, type Runtime, reportLinesMax } from "./runtime.ts";

/** An error that ends the process stands between an excerpt of the source and the version. */
const excerptHead = /^\S+:\d+$/;
const caret = /^\s*\^+$/;
const version = /^Node\.js v\d/;
const errorWords = /\b\w*(?:Error|Exception)(?: \[\w+\])?(?::|$)/;
const anyError = /^[\w$]+(?: \[\w+\])?(?:: |$)/;
const frameLine = /^\s+at .*(?:(?<!\.rs):\d+:\d+|<anonymous>)\)?(?: \{|,)?$/;
const messageLinesMax = 40;

const ownFrame =
  /^\s+at (?:[a-z]+ (?![([]))?(?:(?<name>[^\s(]+)(?: \[as \S+\])? \()?(?:file:\/\/)?(?<file>(?!.*\bnode:)[^()]+):(?<line>\d+):(?<column>\d+)/;
const runtimeErrors = /\b(?:Type|Reference|Range)Error(?: \[\w+\])?: /;
/** Node prints nothing if the program listens for these errors, so only the program's own words show them. */
const uncaught = /\buncaught|\bunhandled ?(?:promise )?rejection/i;

/** V8 prints the same stack for the main thread and for a worker. */
export const javaScript: Runtime = {
  proof: / {4}at .*\.[cm]?[jt]s:\d+:\d+/,
  sign: /(?:^|\\n) +at .*:\d+:\d+|^Node\.js v\d/,
  lengthOf(head, following) {
    if (excerptHead.test(head) && following(2).some((line) => caret.test(line))) {
      return 2 + following(reportLinesMax).findIndex((line) => version.test(line));
    }
    // A handler can write its own words above an error of any name.
    const [error, frame] = uncaught.test(head) ? following(2) : [];
    if (error !== undefined && frame !== undefined && anyError.test(error) && frameLine.test(frame)) return 3;
    if (!head.includes("Error") || !errorWords.test(head)) return 0;
    const lines = following(messageLinesMax);
    const end = lines.find((line) => frameLine.test(line) || errorWords.test(line) || excerptHead.test(line));
    return end !== undefined && frameLine.test(end) ? 2 + lines.indexOf(end) : 0;
  },
  read({ head, message: logged, rest }) {
    const isFatal = rest.some((line) => version.test(line));
    if (!isFatal && !rest.some((line) => frameLine.test(line))) return undefined;
    const afterExcerpt = rest.slice(rest.findIndex((line) => caret.test(line)) + 1);
    const [first = logged, ...stack] = excerptHead.test(head) ? afterExcerpt.filter(Boolean) : [logged, ...rest];
    // The stack in a field, or below a logger's message, begins with the error.
    const inner = errorWords.test(first)
      ? undefined
      : stack.find((line, at) => errorWords.test(line) || (at === 0 && anyError.test(line)));
    const message = (inner === undefined ? first : `${first}: ${inner.trim()}`).replace(/^Uncaught (?=\w*Error)/, "");
    const exception: Exception = {
      kind: "error",
      ends: isFatal ? "process" : uncaught.test(first) ? "thread" : "unknown",
      message,
      origins: stack.filter((line) => /^\s+(?:\[cause\]|code): /.test(line)),
      frames: framesOf(stack, ownFrame).map((it) => ({ ...it, function: it.function?.split(".").slice(-2).join(".") })),
    };
    if (/\bAssertionError\b/.test(message)) return { ...exception, kind: "assertion" };
    // `fetch` reports each failure of the network as a TypeError.
    const isOfFetch = /: (?:fetch failed|terminated)\b/.test(message) && namesConnection(exception);
    return runtimeErrors.test(message) && !isOfFetch ? { ...exception, kind: "runtimeError" } : exception;
  },
};
