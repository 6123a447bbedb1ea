/*
 * What one fault of a drill has meant for the clients. scenarios/impact/ measures it.
 */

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
  /** The longest time without an acknowledged write. */
  readonly writeGap: Wait;
  /** From the beginning of the repair until all of `nodes` served. "none": such a fault has no repair or no node, or it had ended before. */
  readonly served: Wait;
  readonly failedCalls: number;
}
