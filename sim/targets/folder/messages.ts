/*
 * Finds the messages of a connection without knowing its protocol. A message is all that one side writes at once, such
 * as the headers and the body of a request.
 */

import { StringDecoder } from "node:string_decoder";
import { crc32c } from "../../../core/index.ts";
import type { Mask } from "../../../scenarios/secrets/mask.ts";
import {
  isOpaque,
  type MessageText,
  messageTextOf,
  quoted,
} from "../../../scenarios/targets/folder/effect/message-text.ts";
import type { Decoder, Write } from "../../world/trace-recorder.ts";

const readBytesMax = 4_096;
/** A write that comes later than this after the previous one begins a new message. */
const gapMs = 0.2;

/** The first message of the server after one of the client counts as its answer. */
export const messageDecoderOf = (mask: Mask): Decoder =>
  function* (_, inOrder = []) {
    let [parts, previous]: [Uint8Array[], Write | undefined] = [[], undefined];
    for (const [at, write] of inOrder.entries()) {
      const [{ direction, end, bytes, atMs }, next] = [write, inOrder[at + 1]];
      parts.push(bytes);
      if (next?.direction === direction && next.atMs - atMs < gapMs && next.hasArrived === write.hasArrived) continue;
      const whole = Buffer.concat(parts);
      const { isPartial, ...printed } = printedTextOf(whole, mask);
      const start = isOpaque(printed.label) && !printed.label.includes("TLS") ? ` ${whole.toString("hex", 0, 8)}` : "";
      const [text, label] = [printed.text + start, printed.label + start];
      const isAnswer = direction === "response" && previous?.direction === "request";
      yield { direction, end, label, text, isAnswer, isRoutine: true, ...(isPartial && { checksum: crc32c(whole) }) };
      [parts, previous] = [[], write];
    }
  };

const [subjectBytesMax, subjectsMax] = [400, 10_000];
/** The runs of a search mostly send the same messages. */
const knownSubjects = new WeakMap<Mask, Map<string, string>>();

/** The subject of a step. Each run needs it for each send, so it reads less. */
export function quotedStartOf(bytes: Uint8Array, mask: Mask): string {
  const subjects = knownSubjects.get(mask) ?? new Map<string, string>();
  knownSubjects.set(mask, subjects);
  const start = Buffer.from(bytes.buffer, bytes.byteOffset, Math.min(subjectBytesMax, bytes.length));
  const key = `${bytes.length} ${start.toString("latin1")}`;
  if (subjects.size >= subjectsMax) subjects.clear();
  const subject = subjects.get(key) ?? `"${quoted(printedTextOf(bytes, mask, subjectBytesMax).label)}"`;
  subjects.set(key, subject);
  return subject;
}

function printedTextOf(bytes: Uint8Array, mask: Mask, bytesMax = readBytesMax): MessageText {
  const startOf = (length: number): string => new StringDecoder().write(Buffer.from(bytes.subarray(0, length)));
  // The mask would miss a secret that the bound cuts in two.
  const masked = mask(startOf(bytesMax + readBytesMax));
  return messageTextOf(masked.slice(0, startOf(bytesMax).length), bytes.length);
}
