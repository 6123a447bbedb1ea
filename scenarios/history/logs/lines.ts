/*
 * Reads one line of any server's log: JSON, pairs of `key=value`, or text after a time and a level. These forms cover Go's
 * log and slog, zap, logrus, zerolog, klog and hclog, and the usual loggers of C, Rust, Java and Python.
 */
import { isRecord } from "../../shape.ts";
import { boundedLine } from "./identity.ts";

export type Level = "routine" | "warning" | "error" | "fatal";

export interface LogLine {
  /** Undefined: the line names none. */
  readonly level?: Level | undefined;
  /** Without the time, the level and the place in the code. It ends with the error, if that has a field of its own. */
  readonly message: string;
  /** The time of day. */
  readonly atSeconds?: number | undefined;
  /** The stack in a field of the line. */
  readonly stack?: string | undefined;
}

const levelWords: { readonly [Name in Level]: string } = {
  routine: "trace trc debug debu dbg info inf notice log i 10 20 30",
  warning: "warning warn wrn w 40",
  error: "error erro err severe dpanic e 50",
  fatal: "fatal fata ftl panic pani pnc critical crit emerg f 60",
};
const levels = new Map(
  (["routine", "warning", "error", "fatal"] as const).flatMap((level) =>
    levelWords[level].split(" ").map((word) => [word, level] as const),
  ),
);

/** Longer lines are cut before any pattern sees them. */
const lineLengthMax = 16_384;
// biome-ignore lint/suspicious/noControlCharactersInRegex: colours begin with ESC
const colours = /\x1b\[[\d;]*m/g;

/** The line as a user sees it in a terminal. */
export const plainLineOf = (written: string): string =>
  boundedLine(written, lineLengthMax).replace(colours, "").trimEnd();

/** A line in no known form is its own message. */
export function logLineOf(written: string): LogLine {
  const text = plainLineOf(written);
  const fields = text.startsWith("{") ? jsonFieldsOf(written) : pairsOf(text);
  const [, hours, minutes, seconds] = /(?<![\d:])(\d\d):(\d\d):(\d\d)\b/.exec(text.slice(0, 100)) ?? [];
  const atSeconds = hours === undefined ? undefined : 3_600 * Number(hours) + 60 * Number(minutes) + Number(seconds);
  return { ...((fields && lineOfFields(fields)) ?? lineOfText(text)), atSeconds };
}

/** Whether the line is JSON or consists of pairs. */
export const hasFields = (line: string): boolean => (jsonFieldsOf(line) ?? pairsOf(line)) !== undefined;

type Fields = { readonly [field: string]: unknown };

/** Undefined for plain text. */
export function jsonFieldsOf(line: string): Fields | undefined {
  if (!line.startsWith("{")) return undefined;
  try {
    const fields: unknown = JSON.parse(line);
    return isRecord(fields) ? fields : undefined;
  } catch {
    return undefined; // The process died while writing this line, so it counts as plain: a part is better than nothing.
  }
}

function pairsOf(text: string): Fields | undefined {
  if (!/^(?:time|ts|t|level|lvl|msg|caller)=/.test(text)) return undefined;
  const unquoted = (value: string): string =>
    value.replace(/\\(.)/g, (_, letter: string) => (letter === "n" ? "\n" : letter === "t" ? "\t" : letter));
  const pairs = [...text.matchAll(/(?<!\S)([\w.@-]+)=(?:"((?:[^"\\]|\\.)*)"|(\S*))/g)];
  return Object.fromEntries(pairs.map(([, name, quoted = "", bare]) => [name, bare ?? unquoted(quoted)]));
}

const messageFields = "msg message @message M event error error.message errors err reason cause panic exception";
const levelFields = "level @level lvl severity levelname L";
const stackFields = "stack stacktrace stack_trace error.stack_trace exc_info traceback";
const knownFields = new Set(
  `${messageFields} ${levelFields} ${stackFields} ts time logger @module target hostname`.split(" "),
);

const stackInText = /\n+((?:goroutine \d|[\t ]+at \S).*)/s;

function lineOfFields(outer: Fields): LogLine | undefined {
  // Rust's tracing has the message in an inner object.
  const fields = isRecord(outer["fields"]) ? { ...outer, ...outer["fields"] } : outer;
  const textsOf = (names: string): string[] =>
    names.split(" ").flatMap((name) => {
      const value = fields[name];
      const text = isRecord(value) || Array.isArray(value) ? JSON.stringify(value, ["message", "error"]) : value;
      return (typeof text === "string" && text !== "") || typeof text === "number" ? String(text) : [];
    });
  const words = textsOf(messageFields);
  if (words.length === 0) return undefined;
  const [message = "", stackInMessage] = words.join(": ").split(stackInText);
  const level = levels.get(textsOf(levelFields)[0]?.toLowerCase() ?? "");
  // pino and winston keep the stack inside the error.
  const inner = Object.values(fields).map((value) => (isRecord(value) ? value["stack"] : undefined));
  const [stack = stackInMessage] = [...textsOf(stackFields), ...inner.filter((it) => typeof it === "string")];
  // Any field of an error can name it, as in invariant="terms only grow". A field with a digit is a value.
  const names = Object.entries(level === "error" || level === "fatal" ? fields : {}).flatMap(([name, value]) =>
    typeof value === "string" && /^\D+$/.test(value) && !knownFields.has(name) ? `${name}=${value}` : [],
  );
  return { level, message: [message.trim(), ...names].join(" "), stack };
}

const date = String.raw`\d{4}[-/]\d\d[-/]\d\d|(?:[A-Z][a-z]{2} )?[A-Z][a-z]{2} +\d\d?(?= \d\d:)|\d\d? [A-Z][a-z]{2} \d{4}`;
const time = String.raw`T?\d\d?:\d\d(?::\d\d)?(?:[.,]\d+)?(?:[AP]M|Z| ?[+-]\d\d:?\d\d)?(?: UTC)?|\d\.?\d{9}[\d.e+]*|\d+\.\d{3} s\b`;
const upperLevel = [...levels.keys()]
  .filter((word) => /^\D{3}/.test(word))
  .join("|")
  .toUpperCase();

/** The parts that can stand before a message. The first group of each is a level. */
const prefixes: readonly RegExp[] = [
  /^([IWEF])\d{4} [\d:.]+ +\d+ \S+\]/,
  new RegExp(String.raw`^\[?(?:${date}|${time})(?:\]|:(?= ))?`),
  new RegExp(String.raw`^(${upperLevel})\b(?:\[\d+\]|:[\w.]+:(?=\S)|:|\]| +[\w:]+\](?= ))?`),
  new RegExp(String.raw`^\[(${upperLevel}) *\]:?|^(${upperLevel})\t`, "i"),
  // A process, a thread, a place in the code, or a separator.
  /^(?:\[[^\]\s]*\d[^\]\s]*\]|\d+:[A-Z](?= )|\S+\.\w{1,4}:\d+:?(?=\s|$)|[->|#](?= ))/,
  // The name of a program, a thread or a logger.
  new RegExp(String.raw`^(?:\[[^\]]*\]|[\w.-]+:?(?= ))(?= ?(?:- )?(?:\d{4}[-/]\d\d[-/]|\[?(?:${upperLevel})\b))`),
];

function lineOfText(text: string): LogLine {
  // Redis marks its routine lines with a dot or a star.
  let level = /^\d+:[A-Z] .{20,26} [.*-] /.test(text) ? levels.get("info") : undefined;
  let message = text.trim();
  for (let count = 0; count < 2 * prefixes.length; count++) {
    const prefix = prefixes.map((pattern) => pattern.exec(message)).find((match) => match !== null);
    if (prefix === undefined) break;
    level ??= levels.get((prefix[1] ?? prefix[2] ?? "").toLowerCase());
    message = message.slice(prefix[0].length).trim();
  }
  // Here the level is also a part of the sentence.
  const [, word = ""] = /^(fatal|panic|error|warning)(?: error)?:/i.exec(message) ?? [];
  return { level: level ?? levels.get(word.toLowerCase()), message: message.replaceAll("\t", " ") };
}

/** Matches a line that continues the entry before it. */
export const laterLine =
  /^(?:$|\s|}$|goroutine \d|\S+\.go:\d+ \(0x|created by |\[signal |Caused by:|note: |stack backtrace:|thread caused non-unwinding|Node\.js v|During handling of|The above exception)/;

/** Whether the line belongs to a stack, and is no message of its own. */
export const isStackLine = (line: string): boolean =>
  laterLine.test(line) || /^[\w./-]+\.\S+\(.*\)$|^panic\(|^[\w/-]+\.[\w./()*-]+$/.test(line);
