/*
 * Finds the reason why a member ended by itself: the last panic or fatal line of its log, or else its last line. It
 * reads only the end of the file. It understands the log lines of Go and Node programs: JSON with a level, and plain
 * text.
 */
import { closeSync, existsSync, fstatSync, openSync, readSync } from "node:fs";

/** More than the stack traces of 100 goroutines. */
const tailBytes = 256 * 1024;
const quotedMax = 300;

/**
 * @param offset where the process began to write; earlier lines are those of previous processes
 * @returns one line; undefined when the log is missing or empty
 */
export function crashReason(logFile: string, offset = 0): string | undefined {
  if (!existsSync(logFile)) return undefined;
  const lines = tailOf(logFile, offset)
    .split("\n")
    .map((line) => line.trim())
    .filter((line) => line !== "");
  const telling = lines.findLast((line) => plainFailure.test(line) || jsonFailure.test(line)) ?? lines.at(-1);
  if (telling === undefined) return undefined;
  return shortened(logMessageOf(telling));
}

export const excerptLines = 12;

/** The last lines of a log, indented for an error message. */
export function logExcerpt(lines: readonly string[]): string {
  const last = lines.filter((line) => line !== "").slice(-excerptLines);
  return last.map((line) => `  ${shortened(line)}`).join("\n") || "  (empty)";
}

/** The end of a log file as further lines of an error message. */
export const lastLogLines = (logFile: string): string =>
  `\nlast lines of its log:\n${logExcerpt(existsSync(logFile) ? tailOf(logFile).split("\n") : [])}`;

const shortened = (text: string): string => (text.length > quotedMax ? `${text.slice(0, quotedMax)}…` : text);

const plainFailure = /^(panic:|fatal error:|faultline:|flag provided but |flag needs |invalid value |[A-Z]\w*Error: )/;
const jsonFailure = /^\{"level":"(panic|fatal)"/;

function logMessageOf(line: string): string {
  if (!line.startsWith("{")) return line;
  try {
    const fields: unknown = JSON.parse(line);
    const isText = typeof fields === "object" && fields !== null && "msg" in fields && typeof fields.msg === "string";
    if (!isText) return line;
    return "error" in fields && typeof fields.error === "string" ? `${fields.msg}: ${fields.error}` : `${fields.msg}`;
  } catch {
    return line; // The process died while writing this line; a part of it is better than nothing.
  }
}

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
