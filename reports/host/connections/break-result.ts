/*
 * What the fault `breakConnection` needs in the simulator and in a drill: the ends that it hits, and its result.
 */

import type { FaultOf } from "../../../scenarios/plan/faults/faults.ts";
import { anyClient } from "../../../scenarios/plan/faults/messages.ts";
import { type FaultResult, skipped } from "../../../scenarios/run/faults/fault-effect.ts";
import type { Link } from "../../../scenarios/run/faults/machines.ts";
import { quoteBytes } from "../../../scenarios/workloads/texts.ts";
import { masked } from "../secrets.ts";
import type { Break } from "./breaks.ts";

const [readBytesMax, shownBytesMax] = [4_096, 48];

export const withoutBreak = skipped("no connection carried such a message before the faults ended");

/** @param ends the names of the end that has opened the connection, and of the other one */
export function resultOfBreak({ point }: FaultOf<"breakConnection">, hit: Break, { from, to }: Link): FaultResult {
  const { bytes, isReply, keptBytes, isOrderly } = hit;
  const nameOf = (end: string): string => (end === anyClient ? "a client" : end);
  // The mask would miss a secret that the quote cuts in two.
  const start = masked(Buffer.from(bytes.subarray(0, readBytesMax)).toString("latin1"));
  const quoted = quoteBytes(start, shownBytesMax, bytes.length > readBytesMax ? bytes.length : start.length);
  const message = `${point === "rareMessage" ? "the rare message " : ""}${quoted}`;
  const [sender, receiver] = (isReply ? [to, from] : [from, to]).map(nameOf);
  const fate =
    keptBytes === 0
      ? `${message} from ${sender} is lost`
      : `${receiver} gets ${keptBytes < bytes.length ? `only ${keptBytes} bytes of ` : ""}${message}, and nothing more`;
  const connection = `a ${point === "handshake" ? "new " : ""}connection from ${nameOf(from)} to ${to}`;
  return {
    members: [from, to].filter((end) => end !== anyClient),
    detail: `${connection} is ${isOrderly ? "closed" : "reset"}: ${fate}`,
  };
}
