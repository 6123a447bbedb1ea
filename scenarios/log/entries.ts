/*
 * Divides a log into entries. An entry is one line, with the stack or the further lines that belong to it. This file knows
 * how the runtimes of Go, Rust, Java, Python, Node and C report a failure.
 */
import { framesIn, isOfGo, stableNameOf } from "./go-stacks.ts";
import { type LogLine, logLineOf, plainLineOf } from "./lines.ts";

export interface LogEntry extends LogLine {
  /** As they were written, without colours. */
  readonly lines: readonly string[];
  /** The innermost function of its stack that belongs to the program. */
  readonly function?: string | undefined;
  /** The language's runtime has found a bug, such as a nil pointer. The program has not decided to fail. */
  readonly isRuntimeError: boolean;
  /** A runtime writes it only while it ends the process, so the later lines do not matter. */
  readonly endsProcess: boolean;
}

const pythonHead = "Traceback (most recent call last):";
const rustHead = /^thread '.*'(?: \(\d+\))? panicked at (?:'(.*)', )?\S+:\d+:\d+:?$/;
const goHead = /^(?:panic: |fatal error: |SIG[A-Z]+: )/;
const exceptionHead =
  /^(?:Exception in thread ".*?" |Uncaught )?((?:[\w$]+\.)*\w*(?:Exception|Error)\b(?: \[\w+\])?(?:: .*)?)$/;
/** glibc, musl and Redis. The groups are the function, if the form has one, and the condition. */
const cAssertions = [
  /:\d+: (?:.*[ *&])?([\w:~]+)(?:\(.*\).*)?: Assertion [`'](.*)' failed/,
  /^Assertion failed: (?=.*\(\S+: (\w+): \d+\)$)(.*) \(\S+: \w+: \d+\)$/,
  /==> \S+:\d+ ()'(.*)' is not true/,
];
const cFailure = /Guru Meditation: .*?(?= #|$)|crashed by signal: \d+|ERROR: \w+Sanitizer: [\w-]+|^terminate called .*/;

const runtimeErrors = new RegExp(
  [
    "runtime error: |assignment to entry in nil map|interface conversion: |(?:send on|close of) (?:closed|nil) channel",
    "sync: (?:negative WaitGroup|WaitGroup (?:misuse|is reused)|R?[Uu]nlock of unlocked)",
    "index out of bounds: |attempt to [a-z]+ (?:with overflow|by zero)|on a `None` value",
    String.raw`\b(?:NullPointer|\w*IndexOutOfBounds|ClassCast|Arithmetic|ConcurrentModification)Exception\b`,
    String.raw`^(?:Type|Reference|Name|Attribute|Index|Key|ZeroDivision|UnboundLocal)Error\b`,
    "^SIGSEGV: |crashed by signal: 11|Sanitizer: ",
  ].join("|"),
);

/** Redis writes hundreds of lines after the reason of its crash. */
const entriesMax = 500;

/** Returns the last entries, in the order of the log. */
export function entriesIn(log: readonly string[]): LogEntry[] {
  const lines = log.map(plainLineOf);
  const blocks: string[][] = [];
  for (const [position, line] of lines.entries()) {
    const block = blocks.at(-1);
    if (block !== undefined && continues(block, line, lines[position + 1] ?? "")) block.push(line);
    else if (line !== "") blocks.push([line]);
  }
  return blocks.slice(-entriesMax).map(entryOf);
}

const laterLine =
  /^(?:$|\s|}$|goroutine \d|\S+\.go:\d+ \(0x|created by |\[signal |Caused by:|note: |stack backtrace:|Node\.js v|During handling of|The above exception)/;

/** Whether the line belongs to a stack, and is no message of its own. */
export const isStackLine = (line: string): boolean =>
  laterLine.test(line) || /^[\w./-]+\.\S+\(.*\)$|^panic\(|^[\w/-]+\.[\w./()*-]+$/.test(line);

function continues(block: readonly string[], line: string, next: string): boolean {
  const [head = ""] = block;
  if (laterLine.test(line) || (/^\t\S+\.(?:go|s):\d+/.test(next) && !goHead.test(line))) return true;
  // Python and Rust write the message after the place.
  if (head === pythonHead) return block.slice(1).every((it) => it.startsWith(" "));
  if (rustHead.test(head)) return block.length === 1 && head.endsWith(":");
  // A logger of Java writes the exception below its own message.
  return (
    block.length === 1 &&
    !line.startsWith("Exception in thread") &&
    exceptionHead.test(line) &&
    next.startsWith("\tat ")
  );
}

function entryOf(lines: readonly string[]): LogEntry {
  const [head = "", ...rest] = lines;
  const line = logLineOf(head);
  const stack = line.stack?.split("\n") ?? rest;
  const ofC = cFailureOf(lines);
  const failure = ofC ?? pythonFailureOf(lines) ?? rustFailureOf(lines) ?? exceptionOf(line, stack);
  // go-multierror lists the errors below their number.
  const message = [line.message, ...rest.filter((it) => /^\s+\* /.test(it)).map((it) => it.trim())].join(" ");
  const entry = { ...line, message, function: goFunctionOf(stack, runtimeErrors.test(message)), ...failure, lines };
  const isGoDump = goHead.test(head) && rest.some((it) => it.startsWith("goroutine ")) && !isOfRecovery(lines);
  const isRuntimeError = runtimeErrors.test(entry.message) || (isGoDump && head.startsWith("fatal error: "));
  const endsProcess = isGoDump || ofC !== undefined || head.startsWith("thread 'main' ");
  return { ...entry, ...(endsProcess && { level: "fatal" }), isRuntimeError, endsProcess };
}

/**
 * A program that has recovered prints its stack in a deferred function, which stands above the frame of `panic`. The
 * runtime's own report has such a function only after a second panic, or with the line of a signal.
 */
function isOfRecovery(lines: readonly string[]): boolean {
  const failed = lines
    .join("\n")
    .split(/\n\n(?=goroutine )/)
    .slice(0, 2)
    .join("\n");
  if (!failed.startsWith("panic: ") || /\[recovered|\n\tpanic: |\n\[signal /.test(failed)) return false;
  return /\nruntime\/debug\.|\n\t.*\npanic\(/.test(failed);
}

type Failure = Pick<LogEntry, "level" | "message" | "function">;

/** Many bugs pass through such a function, so its caller is the place of a failure. */
const helper =
  /(?:^|[.:$_])(?:must\w*|check|assert\w*|fatal\w*|panic\w*|fail|die|abort|require|invariant|ensure|verify)$/i;
const goLogger = /(?:^|\/)(?:zap|zapcore|zapgrpc|logrus|zerolog|[gk]log|go-hclog|log|logger|logging)(?:\/v\d+)?\./;
const firstOwn = (names: readonly string[]): string | undefined => names.find((name) => !helper.test(name)) ?? names[0];

function goFunctionOf(stack: readonly string[], isRuntimeError: boolean): string | undefined {
  const [failed = ""] = stack
    .join("\n")
    .trim()
    .split(/\n\n(?=goroutine )/)
    .filter((part) => /\n\t.+\.go:\d/.test(part));
  // zap writes its frames without arguments.
  const frames = framesIn([failed.replace(/^(\S*[^\s)])$(?=\n\t)/gm, "$1()")]);
  // A program may recover from a panic, and raise another. The first one stands last in the stack.
  const below = frames.slice(frames.findLastIndex((frame) => frame.function === "panic") + 1);
  const own = below.filter((frame) => !isOfGo(frame) && !goLogger.test(frame.function));
  const names = own.map((frame) => stableNameOf(frame.function));
  return isRuntimeError ? names[0] : firstOwn(names);
}

function cFailureOf([head = "", next = ""]: readonly string[]): Failure | undefined {
  const [, name, condition] = cAssertions.map((pattern) => pattern.exec(head)).find((match) => match !== null) ?? [];
  if (condition !== undefined) return { message: `assertion failed: ${condition}`, function: name || undefined };
  const [message] = cFailure.exec(head) ?? [];
  return message === undefined
    ? undefined
    : { message: next.includes("what():") ? `${message} ${next.trim()}` : message };
}

function pythonFailureOf([head, ...rest]: readonly string[]): Failure | undefined {
  if (head !== pythonHead) return undefined;
  const own = rest.flatMap(
    (line) =>
      /^ +File "(?!.*\/lib\/python[\d.]+\/(?!\w+-packages)).*?(\w+)\.py", line \d+, in (\S+)/
        .exec(line)
        ?.slice(1)
        .join(".") ?? [],
  );
  return {
    level: "error",
    message: rest.find((line) => /^\S/.test(line)) ?? head,
    function: firstOwn(own.toReversed()),
  };
}

/** Rust prints a stack only on request, so the name of the source file stands for the function. */
function rustFailureOf([head = "", next = ""]: readonly string[]): Failure | undefined {
  const match = rustHead.exec(head);
  if (match === null) return undefined;
  return {
    level: "error",
    message: `panic: ${match[1] ?? next}`,
    function: /(\w+(?:\/mod)?\.rs):\d+:\d+:?$/.exec(head)?.[1],
  };
}

/** Of Java or Node. A chain of exceptions has its origin last. */
function exceptionOf({ level = "error", message }: LogLine, stack: readonly string[]): Failure | undefined {
  if (!stack.some((line) => /^\s+at \S/.test(line))) return undefined;
  const origin = stack.findLastIndex((line) => line.startsWith("Caused by: ") || exceptionHead.test(line));
  const words = [
    exceptionHead.exec(message)?.[1] ?? message,
    ...(origin < 0 ? [] : [stack[origin]?.replace("Caused by: ", "")]),
  ];
  const names = stack.slice(origin + 1).flatMap((line) => {
    const [, name] = /^\s+at (?:[a-z]+ (?!\()|\S+\/)?([\w$.<>]+) ?\((?!node:)/.exec(line) ?? [];
    if (name === undefined || /^(?:javax?|jdk|sun)\./.test(name)) return [];
    return name
      .replace(/lambda\$|\$\d+/g, "")
      .split(".")
      .slice(-2)
      .join(".");
  });
  return { level, message: words.join(": "), function: firstOwn(names) };
}
