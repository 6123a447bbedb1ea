/*
 * Writes log lines in etcd's format: one JSON object per line with level, ts, logger, caller, msg and fields, or the
 * same separated by tabs. Lines are written synchronously, so that the last line before an exit is not lost.
 */
import { openSync } from "node:fs";
import pino from "pino";
import { LineFile } from "./line-file.ts";
import { LogOutput } from "./log-output.ts";
import { type LogRotation, RotatingFile } from "./log-rotation.ts";
import { withoutUrlPasswords } from "./redaction.ts";

export type LogFields = { readonly [field: string]: unknown };

export interface Log {
  debug(message: string, fields?: LogFields): void;
  info(message: string, fields?: LogFields): void;
  warn(message: string, fields?: LogFields): void;
  error(message: string, fields?: LogFields): void;
  /** For errors that end the process. The caller ends it. */
  fatal(message: string, fields?: LogFields): void;
}

export interface LogOptions {
  readonly level: LogLevel;
  /** `default` or `stderr`, `stdout`, or files to append to. */
  readonly outputs: readonly string[];
  /** Absent: json. */
  readonly format?: LogFormat;
  /** Rotation of log files; absent: none. */
  readonly rotation?: LogRotation | undefined;
}

export type LogLevel = "debug" | "info" | "warn" | "error" | "panic" | "fatal";

export type LogFormat = "json" | "console";

/** @throws an error of the system if a file cannot be opened */
export function openLog(options: LogOptions): Log {
  const level = options.level === "panic" ? "fatal" : options.level;
  const format =
    options.format === "console" ? (line: string) => consoleLine(withoutUrlPasswords(line)) : withoutUrlPasswords;
  const streams = options.outputs.map((name) => {
    const isFile = !["default", "stderr", "stdout"].includes(name);
    const { rotation } = options;
    const target =
      isFile && rotation !== undefined ? new RotatingFile(name, rotation) : new LineFile(descriptorOf(name));
    return { level, stream: new LogOutput(target, { name, format }) };
  });
  const logger = pino(
    {
      level,
      base: null,
      messageKey: "msg",
      timestamp: () => `,"ts":"${zapTime(new Date())}"`,
      formatters: { level: (label) => ({ level: label }) },
    },
    pino.multistream(streams),
  );
  const at = (name: "debug" | "info" | "warn" | "error" | "fatal") => {
    const write = (msg: string, { logger: named, ...fields }: LogFields = {}): void => {
      if (!logger.isLevelEnabled(name)) return;
      // zap's order of fields. `msg` is passed as a field because it precedes them.
      logger[name]({ ...(named === undefined ? {} : { logger: named }), caller: callerOf(write), msg, ...fields });
    };
    return write;
  };
  return { debug: at("debug"), info: at("info"), warn: at("warn"), error: at("error"), fatal: at("fatal") };
}

/** Returns file and line of the caller, with the last folder, like zap. */
function callerOf(callee: (msg: string) => void): string {
  const { stackTraceLimit } = Error;
  const holder: { stack?: string } = {};
  Error.stackTraceLimit = 1;
  Error.captureStackTrace(holder, callee);
  Error.stackTraceLimit = stackTraceLimit;
  return /([^/\s]+\/[^/\s]+:\d+):\d+\)?\s*$/.exec(holder.stack ?? "")?.[1] ?? "unknown";
}

/** For tests: writes nothing. */
export const silentLog: Log = { debug() {}, info() {}, warn() {}, error() {}, fatal() {} };

/** Converts a JSON line to time, level, message and fields, separated by tabs. */
function consoleLine(line: string): string {
  const { level, ts, msg, logger, caller, ...fields } = JSON.parse(line) as { readonly [field: string]: unknown };
  const rest = Object.keys(fields).length === 0 ? [] : [JSON.stringify(fields)];
  const names = [logger, caller].filter((name) => name !== undefined);
  return `${[ts, level, ...names, msg, ...rest].join("\t")}\n`;
}

function descriptorOf(output: string): number {
  if (output === "default" || output === "stderr") return 2;
  if (output === "stdout") return 1;
  return openSync(output, "a", 0o600);
}

/** Formats the time like etcd: microseconds, and the time zone as Z or ±hhmm. */
function zapTime(date: Date): string {
  const minutes = -date.getTimezoneOffset();
  const local = new Date(date.getTime() + minutes * 60_000).toISOString().slice(0, -1);
  const two = (value: number): string => String(value).padStart(2, "0");
  const size = Math.abs(minutes);
  const zone = minutes === 0 ? "Z" : `${minutes < 0 ? "-" : "+"}${two(Math.floor(size / 60))}${two(size % 60)}`;
  return `${local}000${zone}`;
}
