/*
 * What one fault of a drill has meant for the clients. scenarios/run/impact/ measures it.
 */

import type { HistoryEvent } from "./history.ts";
import { outageEventOf, outageFault } from "./procedure.ts";

/** "unknown": the run has no evidence. "none": there was nothing to wait for. */
export type Wait = { readonly ms: number; readonly bound?: "atLeast" | "atMost" } | "unknown" | "none";

export interface FaultImpact {
  /** The time of the fault's event in the history. */
  readonly atMs: number;
  /** When the fault probably took effect. A command over ssh can end many seconds later. */
  readonly onsetMs: number;
  readonly fault: string;
  readonly nodes: readonly string[];
  /** From `onsetMs` until its nodes answered again. Absent: the drill has not observed that. */
  readonly lasted?: Wait;
  /** From `onsetMs` until a new leader. "none": the leader outlasted the fault. */
  readonly newLeader: Wait;
  /** The server has no leader, so `newLeader` says nothing. */
  readonly isLeaderless?: true;
  /** The longest time without an acknowledged write. */
  readonly writeGap: Wait;
  /** From the beginning of the repair until all of `nodes` served. "none": such a fault has no repair or no node, or it had ended before. */
  readonly served: Wait;
  readonly failedCalls: number;
}

/**
 * For a reader: moves each observed fault to its onset. The history records it later, when its effect is proven. It lacks the
 * outages during a procedure, so these are added.
 */
export function withObservedOnsets(
  history: readonly HistoryEvent[],
  impacts: readonly FaultImpact[] = [],
): readonly HistoryEvent[] {
  return impacts.reduce((events, { atMs, onsetMs, lasted, fault: name, nodes }) => {
    const position = events.findIndex((it) => it.type !== "meta" && it.atMs > onsetMs);
    if (name === outageFault)
      return events.toSpliced(position < 0 ? events.length : position, 0, outageEventOf(nodes, atMs));
    const fault = lasted && events.filter((it) => it.type === "fault").find((it) => it.atMs === atMs);
    if (fault === undefined || onsetMs >= atMs) return events;
    return events.filter((it) => it !== fault).toSpliced(position, 0, { ...fault, atMs: onsetMs });
  }, history);
}
