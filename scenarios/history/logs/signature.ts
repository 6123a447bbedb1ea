/*
 * What tells one crash or exception from all others: its words and its place.
 */
import type { LogEntry } from "./entries.ts";
import { exactIdentityOf, identityOf } from "./identity.ts";
import { type Place, placeText } from "./places.ts";

/** The evidence in the cause of a crash or an exception. */
export interface Signature {
  /** Without the values in which two runs differ. */
  readonly words: string;
  readonly place: Place;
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
