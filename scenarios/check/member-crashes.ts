/*
 * The moments of a history at which members lost their memory.
 */

import type { CompactHistory } from "../history/operations.ts";
import { harmOfFault } from "../plan/faults/faults.ts";

export interface MemberCrash {
  /** The position of its event. */
  readonly at: number;
  readonly members: readonly string[];
}

/** Each end and each start of a member. Either of the two can be missing or late in a drill, so both count. */
export const restartsIn = (history: CompactHistory): { readonly at: number; readonly member: string }[] =>
  [
    ...crashesIn(history).flatMap(({ at, members }) => members.map((member) => ({ at, member }))),
    ...history.clusterEvents.flatMap(({ at, event }) =>
      event.type === "life" && event.event === "started" ? { at, member: event.member } : [],
    ),
  ].sort((a, b) => a.at - b.at);

/** A crash can occur twice, as the end of a process and as the fault that caused it. */
export const crashesIn = ({ clusterEvents }: CompactHistory): MemberCrash[] =>
  clusterEvents.flatMap(({ at, event }) => {
    if (event.type === "life") return event.event === "ended" ? { at, members: [event.member] } : [];
    const isCrash = event.type === "fault" && event.result === "done" && harmOfFault(event.fault)?.node === "down";
    return isCrash ? { at, members: event.members ?? [] } : [];
  });
