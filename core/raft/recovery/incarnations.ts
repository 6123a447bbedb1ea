/*
 * Determines which incarnation of a member is the latest: the one with the highest number. The number comes from the disk
 * and the clock (next-incarnation.ts). Both can be wrong, so a member that hears of a later incarnation than its own starts
 * again with a higher number.
 *
 * That is enough: once a member is registered, its number is above every number that those voters have ever registered,
 * and two such sets of voters have a member in common. Test: incarnations-out-of-order.txt.
 */

import { reached } from "../../coverage/reached.ts";
import type { MemberId } from "../../ids.ts";
import { registeredIncarnation } from "../hard-state.ts";
import type { RaftMessage } from "../message.ts";
import { incarnationMax } from "./next-incarnation.ts";
import type { MemberState } from "./recovery-state.ts";

/** The latest incarnation of that member that this one knows of; 0: none. */
export function latestIncarnation(state: MemberState, id: MemberId): number {
  return Math.max(
    state.recovery.evidenceOf(id)?.incarnation ?? 0,
    state.leadership?.progressOf(id)?.incarnation ?? 0,
    registeredIncarnation(state.recovery.registrations, id),
  );
}

/** Records a later incarnation of this member that a message mentions. */
export function checkOwnIncarnation(state: MemberState, message: RaftMessage): void {
  switch (message.type) {
    case "append":
    case "heartbeat":
      // Leaders of earlier terms are ignored, here as everywhere.
      if (message.term >= state.term) recordOwnIncarnation(state, message.toIncarnation);
      return;
    case "helloReply":
      recordOwnIncarnation(state, message.incarnation);
      return;
    default:
      // All other messages do not name the receiver's incarnation.
      return;
  }
}

function recordOwnIncarnation({ incarnation: own, recovery }: MemberState, incarnation: number): void {
  if (incarnation > own && incarnation > recovery.laterIncarnation && incarnation <= incarnationMax) {
    reached("recovery/incarnation-too-low");
    recovery.laterIncarnation = incarnation;
  }
}
