/*
 * Reads the end of the log file of a member that ended by itself.
 */
import { closeSync, existsSync, fstatSync, openSync, readSync } from "node:fs";
import { crashReasonIn, shortened } from "../../../scenarios/run/logs/crash-log.ts";

/** More than the stack traces of 100 goroutines. */
const tailBytes = 256 * 1024;

/**
 * @param offset where the process began to write; earlier lines are those of previous processes
 * @returns one line; undefined when the log is missing or empty
 */
export function crashReason(logFile: string, offset = 0): string | undefined {
  return crashReasonIn(lastLinesOf(logFile, offset));
}

/** Empty if the log is missing. */
export const lastLinesOf = (logFile: string, offset = 0): readonly string[] =>
  existsSync(logFile) ? tailOf(logFile, offset).split("\n") : [];

export const excerptLines = 12;

/** The last lines of a log, indented for an error message. */
export function logExcerpt(lines: readonly string[]): string {
  const last = lines.filter((line) => line !== "").slice(-excerptLines);
  return last.map((line) => `  ${shortened(line)}`).join("\n") || "  (empty)";
}

/** The end of a log file as further lines of an error message. */
export const lastLogLines = (logFile: string): string =>
  `\nlast lines of its log:\n${logExcerpt(lastLinesOf(logFile))}`;

/** The end of a log, but nothing from before that offset. */
export function tailOf(path: string, offset = 0, bytesMax = tailBytes): string {
  const file = openSync(path, "r");
  try {
    const { size } = fstatSync(file);
    const bytes = Buffer.alloc(Math.max(0, Math.min(size - offset, bytesMax)));
    readSync(file, bytes, 0, bytes.length, size - bytes.length);
    return bytes.toString("utf8");
  } finally {
    closeSync(file);
  }
}
