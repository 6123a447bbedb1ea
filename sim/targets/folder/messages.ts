/*
 * Quotes the bytes that a command of a folder sends.
 */

import { quoted } from "../../../scenarios/history/message-text.ts";
import type { Mask } from "../../../scenarios/secrets/mask.ts";
import { printedTextOf } from "../../world/messages/decoder.ts";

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
