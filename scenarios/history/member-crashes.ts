/*
 * The moments of a history at which members lost their memory.
 */
import type { CompactHistory } from "./operations.ts";

export interface MemberCrash {
  /** The position of its event. */
  readonly at: number;
  readonly members: readonly string[];
}

const endingFaults: readonly string[] = ["kill", "killAll", "terminate", "shutDown"];

/** A crash can occur twice, as the end of a process and as the fault that caused it. */
export const crashesIn = ({ clusterEvents }: CompactHistory): MemberCrash[] =>
  clusterEvents.flatMap(({ at, event }) => {
    if (event.type === "life") return event.event === "ended" ? { at, members: [event.member] } : [];
    const isCrash = event.type === "fault" && event.result === "done" && endingFaults.includes(event.fault);
    return isCrash ? { at, members: event.members ?? [] } : [];
  });
