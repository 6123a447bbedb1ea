/*
 * What tells one crash or exception from all others: its words and its place.
 */
import type { EndReason } from "./end-reason.ts";
import type { LogEntry } from "./entries.ts";
import { exactIdentityOf, identityOf, printable } from "./identity.ts";
import { isStackLine, logLineOf } from "./lines.ts";
import { type Place, placeText } from "./places.ts";
import type { Exception } from "./runtimes/runtime.ts";

/** The evidence in the cause of a crash or an exception. */
export interface Signature {
  /** Without the values in which two runs differ. */
  readonly words: string;
  readonly place: Place;
  /** Absent if version 4 of cause.json could not record the failure. */
  readonly earlier?: EarlierSignature;
}

/** The parts that version 4 of cause.json had. */
export interface EarlierSignature {
  readonly reason: string;
  readonly others: readonly string[];
  readonly function?: string;
  /** The words of each line of a report, which it took for separate entries if it did not know their form. */
  readonly lines: readonly string[];
  /** The reason with its numbers, if it is source code. */
  readonly literal?: string;
}

/** For example "panic: EOF at main.load (main.go:9)". */
export const signatureText = ({ words, place }: Signature): string =>
  place.length === 0 ? words : `${words} at ${placeText(place)}`;

const generalWordsOf = ({ message }: LogEntry): string => identityOf(message.replace(/ \[recovered.*\]$/, ""));

/** These errors quote their input. In others, a quotation can be the name of a file, or an inner error. */
const ofBadInput =
  /\b(?:(?:Value|Syntax|Range|Unicode\w+)Error|(?:NumberFormat|IllegalArgument|\w*Parse)Exception)\b|\bparsing (?:time )?"|is not a char boundary/;
const quotation = /(?<!\w)b?(['"`])(?:\\.|(?!\1)[^\\])*\1/g;
/** The digit in a name such as S3Error is no value. */
const className = /^[\w.$]+(?:Error|Exception)(?:: |$)/;

function wordsOfEntry(entry: LogEntry): string {
  const { exception, message } = entry;
  if (exception?.isLiteral) return exactIdentityOf(message);
  // The line tells two failed lookups apart, and the key differs from run to run.
  if (exception?.kind === "runtimeError" && message.startsWith("KeyError: ")) return "KeyError";
  if (exception === undefined) return generalWordsOf(entry);
  const thrown = exception.thrown ?? message;
  const hasInput = exception.frames[0]?.line !== undefined && ofBadInput.test(thrown);
  const words = hasInput ? thrown.replace(quotation, "VALUE") : thrown;
  const [name = ""] = className.exec(words) ?? [];
  return name + generalWordsOf({ ...entry, message: words.slice(name.length) });
}

/** The messages of the entries as a part of a cause. */
export const wordsOfEntries = (entries: readonly LogEntry[]): string =>
  [...new Set(entries.map(wordsOfEntry))].join("; ");

const earlierLinesMax = 40;

/** Its results must not change, because users have recorded them. */
export function earlierSignatureOf({ reason, others }: EndReason): EarlierSignature {
  const words = generalWordsOf(reason);
  const name = reason.exception && earlierFunctionOf(reason.exception);
  return {
    reason: words,
    others: others.map(generalWordsOf).filter((it) => it !== words),
    lines: reason.lines
      .slice(0, earlierLinesMax)
      .filter((line, at) => at === 0 || !isStackLine(line))
      .map((line) => identityOf(logLineOf(line).message)),
    ...(name && { function: printable(name) }),
    ...(reason.exception?.isLiteral && { literal: reason.message }),
  };
}

const earlierHelper =
  /(?:^|[.:$_])(?:must\w*|check|assert\w*|fatal\w*|panic\w*|fail|die|abort|require|invariant|ensure|verify)$/i;

function earlierFunctionOf({ kind, frames }: Exception): string | undefined {
  const [first] = frames;
  if (first?.file?.endsWith(".rs")) return /\w+(?:\/mod)?\.rs$/.exec(first.file)?.[0];
  if (first?.file?.endsWith(".go") && kind === "runtimeError") return first.function;
  const names = frames.flatMap((frame) => frame.function ?? []);
  return names.find((name) => !earlierHelper.test(name)) ?? names[0];
}
