/*
 * Describes where a send of a folder's machine goes, and what it is about.
 */

import { frameTypeOf, topicOf } from "../../../reports/host/connections/topics.ts";
import type { Step } from "../../../scenarios/targets/folder/run/port.ts";
import type { Sending } from "../../linux/sockets/socket-file.ts";
import type { Hosts } from "./container/hosts.ts";

/** A send within one machine has only a topic. */
export function routeOf(
  { bytes, ip, connection }: Sending,
  sender: string,
  { all }: Hosts,
): Pick<Step, "receiver" | "connection" | "topic" | "frameType" | "lengthBytes" | "isWithClient"> {
  const receiver = all.find((it) => it.ip === ip && it.name !== sender)?.name;
  const isWithClient = all.some((it) => it.container && it.isClient && [sender, receiver].includes(it.name));
  const topic = topicOf(bytes);
  if (receiver === undefined) return { topic };
  return {
    topic,
    receiver,
    frameType: frameTypeOf(bytes),
    lengthBytes: bytes.length,
    ...(isWithClient && { isWithClient }),
    ...(connection && { connection }),
  };
}
