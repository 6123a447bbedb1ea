/*
 * The printable text of a message in any protocol. It leaves out the usual framing: lengths before values, and the
 * headers that each HTTP library adds.
 */

import { counted, firstWords, lastWords } from "../../core/text.ts";
import { printable } from "./logs/identity.ts";

/** What a report shows of a message. */
export interface MessageText {
  /** All its text, up to a bound. */
  readonly text: string;
  /** The same without the usual headers of HTTP. The others follow the body, so that a quotation has room for that. */
  readonly label: string;
  /** Two messages with this text can differ in their other bytes. */
  readonly isPartial: boolean;
}

const lengthMax = 1_000;
const separator = " | ";
const usualHeader =
  /^(?:host|user-agent|accept[\w-]*|content-(?:length|type)|transfer-encoding|connection|keep-alive|date|server|vary|sec-[\w-]+|x-(?:forwarded-\w+|real-ip|powered-by)):/i;
const unprintable = /[^\P{Cc}\t\r\n]|\ufffd/u;

/** @param start its first bytes, decoded as UTF-8 */
export function messageTextOf(start: string, sizeBytes: number): MessageText {
  const size = counted(sizeBytes, "byte");
  const type = start.charCodeAt(0);
  if (type >= 20 && type <= 23 && start[1] === "\x03") return textOf(`(encrypted by TLS, ${size})`, true);
  const isBinary = unprintable.test(start);
  const [head = "", ...rest] = start.split("\r\n\r\n");
  const [first = "", ...headers] = head.trimEnd().split("\r\n");
  if (!/^HTTP\/1\.\d |^[A-Z]+ \S+ HTTP\/1\.\d$/.test(first)) return textOf(wordsIn(start) || `(${size})`, isBinary);
  const sent = rest.join("\r\n\r\n");
  const body = wordsIn(/^transfer-encoding: chunked/im.test(head) ? sent.replace(/^[\da-f]+\r$/gim, "") : sent);
  const own = headers.filter((line) => !usualHeader.test(line));
  return textOf(
    joined([first, ...headers, body]),
    isBinary,
    joined([first.replace(/ ?HTTP\/1\.\d ?/, ""), body, ...own]),
  );
}

/** Whether the label has only the size of its message, and perhaps its first bytes. */
export const isOpaque = (label: string): boolean => /^\((?:encrypted by TLS, )?\d+ bytes?\)(?: [\da-f]+)?$/.test(label);

const textOf = (text: string, isBinary: boolean, label = text): MessageText => ({
  text: bounded(text),
  label: bounded(label),
  isPartial: isBinary || label.length > lengthMax,
});

const joined = (parts: readonly string[]): string =>
  parts.flatMap((part) => part.replace(/\s+/g, " ").trim() || []).join(separator);

/** Cuts each long word of a masked text, so that a large value leaves room for the fields after it. */
export const withShortWords = (text: string): string => bounded(text.replace(/([^'"\s,]{100})[^'"\s,]+/g, "$1…"));

const bounded = (text: string): string =>
  printable(text.length <= lengthMax ? text : `${firstWords(text, lengthMax)}…`);

/** Shortens a text for a step. It loses its middle, because the values of a statement stand at its end. */
export function quoted(whole: string, max = 150): string {
  // The first digits of a long id are enough to recognize it.
  const text = whole.replace(/(?<=\b[\da-f]{8})[\da-f]{20,}(?=[\da-f]{4}\b)/g, "…");
  return text.length <= max ? text : `${firstWords(text, max * 0.7)} … ${lastWords(text, max * 0.3)}`;
}

function wordsIn(content: string): string {
  const unframed = /^[*$]\d+\r\n/m.test(content)
    ? content
        .replace(/^\$\d+\r\n(.*)\r\n/gm, "$1 ")
        .replace(/\*[1-9]\d*\r\n/g, "\n")
        .replace(/^\$\d+\r\n/gm, "")
    : content;
  return joined(unprintable.test(unframed) ? stringsIn(unframed) : unframed.split("\n"));
}

/** Compressed or encrypted bytes have short printable runs by chance. */
const randomShare = 0.25;

/** As strings(1). A length of four bytes before a run tells where a value ends, and may itself look like a letter. */
function stringsIn(content: string): string[] {
  const runMin = content.split("\ufffd").length > randomShare * content.length ? 12 : 4;
  const lengthBefore = (end: number): number =>
    end >= 4 && content.startsWith("\0\0", end - 4)
      ? 256 * content.charCodeAt(end - 2) + content.charCodeAt(end - 1)
      : Infinity;
  return [...content.matchAll(/[^\p{Cc}\ufffd](?:[^\p{Cc}\ufffd]|[\t\r\n])*/gu)].flatMap(({ 0: run, index }) => {
    // The type of the next frame can follow a value at once.
    const fits = (text: string, length: number): boolean => length > 0 && [0, 1].includes(text.length - length);
    if (fits(run, lengthBefore(index))) return run.slice(0, lengthBefore(index));
    const length = lengthBefore(index + 1);
    if (fits(run.slice(1), length)) return run.slice(1, 1 + length);
    const isLength = length >= run.length && length <= content.length - index + 3 && content[index - 4] !== "\0";
    const text = isLength ? run.slice(1) : run;
    return text.length >= runMin ? text : [];
  });
}
