/*
 * Divides a log into entries. An entry is one line, with the stack or the further lines that belong to it.
 */
import { type LogLine, laterLine, logLineOf, plainLineOf } from "./lines.ts";
import type { Exception } from "./runtimes/runtime.ts";
import { runtimes } from "./runtimes/table.ts";
import { isFrame } from "./stack-lines.ts";

/** The lines of one entry. */
export interface Block {
  /** The position of the first in the log. */
  readonly position: number;
  /** As they were written, without colours. */
  readonly lines: readonly [string, ...string[]];
}

export interface LogEntry extends LogLine, Block {
  /** Its message is also that of the entry. */
  readonly exception?: Exception;
}

/** An entry that has an exception. */
export type ExceptionEntry = LogEntry & { readonly exception: Exception };

/** Redis writes hundreds of lines after the reason of its crash. */
const entriesMax = 500;

/** Returns the last entries, in the order of the log. */
export const entriesIn = (log: readonly string[]): LogEntry[] => blocksIn(log).slice(-entriesMax).map(entryOf);

/** Finds where each entry begins and ends. */
export function blocksIn(log: readonly string[]): Block[] {
  const lines = log.map(plainLineOf);
  const blocks: { position: number; lines: [string, ...string[]] }[] = [];
  let reportEnd = 0;
  for (const [position, line] of lines.entries()) {
    const block = blocks.at(-1);
    if (block !== undefined && (position < reportEnd || continues(line, lines[position + 1]))) block.lines.push(line);
    else if (line !== "") {
      blocks.push({ position, lines: [line] });
      const following = (count: number): string[] => lines.slice(position + 1, position + 1 + count);
      reportEnd = position + Math.max(...runtimes.map((runtime) => runtime.lengthOf(line, following)));
    }
  }
  return blocks;
}

/** These begin a report, even if they are indented. */
const firstLine = /^ ?panic: |^fatal error: |^ {2}\+ Exception Group /;

/** Go does not indent the function of a frame, but the file below it. */
const continues = (line: string, next = ""): boolean =>
  (laterLine.test(line) || /^\t\S+\.(?:go|s):\d+/.test(next) || isFrame(line, next)) && !firstLine.test(line);

/** Reads the level, the message and the exception of a block. */
export function entryOf(block: Block): LogEntry {
  const [head, ...rest] = block.lines;
  const line = logLineOf(head);
  // go-multierror lists the errors below their number.
  const message = [line.message, ...rest.filter((it) => /^\s+\* /.test(it)).map((it) => it.trim())].join(" ");
  const report = { head, message, isRoutine: line.level === "routine", rest: line.stack?.split("\n") ?? rest };
  for (const runtime of runtimes) {
    const exception = block.lines.some((it) => runtime.sign.test(it)) ? runtime.read(report) : undefined;
    if (exception === undefined) continue;
    const level = exception.ends === "process" ? "fatal" : (line.level ?? "error");
    return { ...line, ...block, level, message: exception.message, exception };
  }
  return { ...line, ...block, message };
}
