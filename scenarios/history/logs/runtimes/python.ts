/*
 * The tracebacks of Python, with their chains and groups.
 */
import { logLineOf } from "../lines.ts";
import { namesConnection } from "./expected.ts";
import { type CodeFrame, type Exception, framesOf, type Runtime, reportLinesMax } from "./runtime.ts";

const traceback = /Traceback \(most recent call last\):$/;
const group = /Exception Group Traceback/;
/** What threading, socketserver, asyncio, multiprocessing and atexit write before an exception that nothing has caught. */
const uncaught =
  /^Exception in thread [^"]*:|^Exception (?:occurred|happened) during processing of request|(?:Task|Future) exception was never retrieved|Exception in callback |[Uu]nhandled exception (?:in|during) |Fatal error: protocol\.|^Process \S.*:$|^Exception ignored |^Error in atexit/;
/** Only the code that runs a whole thread or child process catches an exception this far out. */
const outermostFrame = /(?:threading|multiprocessing\/process)\.py", line \d+, in _bootstrap/;
const mainFrame = /, in (?:<module>|_run_module_as_main)$/;
const chained = /^(?:During handling of the above|The above exception was the direct cause)/;
const usualException = /^(?:(?:[\w<>]+\.)*_?[A-Z][A-Z\d]*[a-z]\w*|(?:\w+\.)+\w*(?:error|timeout))(?:: |:?$)/;
const anyException = /^[\p{L}_][\p{L}\w.<>]*(?:: |:?$)/u;
const fatalError = /^Fatal Python error: /;
/** Other threads can write into a traceback. */
const foreignLinesMax = 10;

const runtimeErrors =
  /^(?:Type|Reference|Name|Attribute|Index|Key|ZeroDivision|UnboundLocal|Recursion|System)Error\b|^RuntimeError: .* during iteration/;
const ownFrame =
  /^ +File "(?!<frozen|.*\/lib(?:64)?\/python[\d.]+\/(?!\w+-packages))(?<file>.+)", line (?<line>\d+),? in (?<name>\S+)/;

/** A report begins with the line that says what the exception has ended, if there is one. */
export const python: Runtime = {
  proof: /Traceback \(most recent call last\)|Fatal Python error: /,
  sign: /Traceback \(most recent call last\)|^Fatal Python error: /,
  lengthOf(head, following) {
    if (fatalError.test(head)) return 2 + following(reportLinesMax).findIndex((it) => it.startsWith("Current thread "));
    if (!traceback.test(head) && !uncaught.test(head)) return 0;
    const lines = [head, ...following(reportLinesMax)];
    const start = lines.slice(0, foreignLinesMax).findIndex((line) => traceback.test(line));
    return start < 0 ? 0 : endOfChain(lines, start);
  },
  read({ head, message, rest }) {
    if (fatalError.test(head)) {
      const current = rest.slice(rest.findIndex((line) => line.startsWith("Current thread ")) + 1);
      const kind = /Segmentation|Bus error|Illegal|Floating/.test(head) ? "runtimeError" : "panic";
      return { kind, ends: "process", message: head, frames: ownFramesOf(current) };
    }
    const lines = [...message.split("\n"), ...rest].map((line) => line.replace(/^ +\| /, ""));
    const all = exceptionsIn(lines);
    // A chain ends with the exception that counts. The members of a group, or of mixed tracebacks, are independent.
    const isChain = lines.some((line) => chained.test(line)) && !lines.some((line) => group.test(line));
    const chosen = (isChain ? undefined : all.find((it) => !namesConnection(it))) ?? all.at(-1);
    if (chosen === undefined) return undefined;
    const isUncaught = uncaught.test(message) || lines.some((line) => outermostFrame.test(line));
    const isOfMain = lines.some((line, at) => traceback.test(line) && lines[at + 1]?.match(mainFrame));
    return { ...chosen, ends: isUncaught ? "thread" : isOfMain ? "processOrNothing" : "unknown" };
  },
};

/** The position after the last line of the tracebacks that begin at `start`. */
function endOfChain(lines: readonly string[], start: number): number {
  let [open, foreign, end] = [0, 0, start + 1];
  for (const [position, line] of lines.entries()) {
    if (position < start || /^(?:\s|$)/.test(line)) continue;
    if (chained.test(line)) end = position + 3;
    else if (open === 0 && position >= end) break;
    else if (traceback.test(line)) open++;
    else if (namesException(line, lines, position)) [open, end] = [open - 1, position + 1];
    else if (++foreign > foreignLinesMax) break;
  }
  return end;
}

/** A class can have any name. An unusual one must end the frames, or else it is the line of another thread. */
function namesException(line: string, lines: readonly string[], position: number): boolean {
  if (usualException.test(line)) return true;
  if (!anyException.test(line) || !lines[position - 1]?.startsWith(" ")) return false;
  const next = lines[position + 1];
  const goesOn = next !== undefined && (/^ +[^ +]/.test(next) || usualException.test(next));
  return !goesOn && logLineOf(line).message === line;
}

/**
 * Whether an exception passes on the one before it. Libraries do so without `from`. In the program's own code, an exception
 * without `from` is a failure of the handler.
 *
 * @param lines those between the two exceptions
 */
function passesOn(lines: readonly string[], [innermost]: readonly CodeFrame[]): boolean {
  const link = lines.find((line) => chained.test(line));
  return link !== undefined && (link.includes("direct cause") || innermost?.file?.includes("-packages/") === true);
}

function exceptionsIn(lines: readonly string[]): Exception[] {
  const exceptions: Exception[] = [];
  let [open, start, lastEnd] = [0, 0, 0];
  for (const [position, message] of lines.entries()) {
    if (traceback.test(message)) [open, start] = [open + 1, position];
    if (open === 0 || !namesException(message, lines, position)) continue;
    open--;
    if (/^\w*ExceptionGroup: /.test(message)) continue;
    const kind = message.startsWith("AssertionError")
      ? "assertion"
      : runtimeErrors.test(message)
        ? "runtimeError"
        : "error";
    const frames = ownFramesOf(lines.slice(start, position)).reverse();
    const origin = passesOn(lines.slice(lastEnd, position), frames) ? exceptions.at(-1) : undefined;
    const origins = origin === undefined ? [] : [origin.message, ...(origin.origins ?? [])];
    exceptions.push({ kind, ends: "unknown", message, origins, frames });
    lastEnd = position;
  }
  return exceptions;
}

const ownFramesOf = (lines: readonly string[]): CodeFrame[] =>
  framesOf(lines, ownFrame).map((frame) => {
    const module = frame.file?.match(/(\w+)\.py$/)?.[1];
    return module === undefined ? frame : { ...frame, function: `${module}.${frame.function}` };
  });
