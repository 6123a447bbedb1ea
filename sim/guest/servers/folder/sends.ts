/*
 * Describes where a send of a folder's machine goes, and what it is about.
 */

import type { Step } from "../../../../scenarios/folder/run/port.ts";
import type { Plan } from "../../../../scenarios/plan/plan.ts";
import type { Sending } from "../../native/sockets/socket-file.ts";
import { ipOf } from "../store/preparation.ts";

const readBytesMax = 200;
const headBytesMax = 2_000;
const wordsMax = 5;

/** A send within one machine has only a topic. */
export function routeOf(
  { bytes, ip, connection }: Sending,
  sender: string,
  { members }: Pick<Plan, "members">,
): Pick<Step, "receiver" | "connection" | "topic"> {
  const receiver = members.find(({ name }, position) => ipOf(position) === ip && name !== sender)?.name;
  return { topic: topicOf(bytes), ...(receiver !== undefined && { receiver, ...(connection && { connection }) }) };
}

/** The first words, without numbers and generated names. Of a TLS record, only the type and the size mean anything. */
export function topicOf(bytes: Uint8Array): string {
  const [type = 0, major] = bytes;
  if (type >= 20 && type <= 23 && major === 3) return `TLS ${type} ${bytes.length >> 4}`;
  const text = Buffer.from(bytes.subarray(0, headBytesMax)).toString("latin1");
  // The end of a path, or the body, often names the operation.
  const [, line, body = ""] = /^([A-Z]+ \S+) HTTP\/1(?:.*?\r\n\r\n(.*))?/s.exec(text) ?? [];
  return (line === undefined ? wordsOf(text) : [...wordsOf(line, 2 * wordsMax), ...wordsOf(body)]).join(" ");
}

function wordsOf(whole: string, count = wordsMax): string[] {
  const text = whole.slice(0, readBytesMax);
  const words = text.replace(/[\da-f-]{16,}/gi, " ").match(/\b(?:[A-Z]{2,}|[A-Za-z][a-z][A-Za-z_]+)\b/g) ?? [];
  return words.slice(0, count);
}
