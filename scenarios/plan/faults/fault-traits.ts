/*
 * The properties that each row of the table of faults must state. Code that treats faults differently reads these
 * properties, so that it cannot miss a new fault.
 */
import type { CountedKind } from "./kinds.ts";

/** A history records a `peerPartition` as a partition with this detail. */
export const peerPartitionText = "is cut off from the other services, but the commands reach all";

/** All of them are required, so that the author of a fault decides each one. */
export interface FaultTraits {
  /** "none": it repairs or prepares other faults, or only triggers one. */
  readonly kind: CountedKind | "none";
  /** Whether the nodes of a store file can get it. False if it needs etcd's API, its files or its log. */
  readonly stores: boolean;
  /**
   * The evidence that the fault had an effect; see scenarios/run/faults/observed-effect.ts.
   * - "made": the world sees the effect when it makes the fault.
   * - "stop": the node stops, so no write may succeed while all nodes have such a fault.
   * - "cut", "lag": data was sent over the cut link, or over a lagging connection.
   * - "slowCall", "failedCall", "write": the node's disk has delayed a call, has failed one, or was asked for a write.
   */
  readonly effect: "made" | "stop" | "cut" | "lag" | "slowCall" | "failedCall" | "write";
  /**
   * How a failure signature names the fault. Accepted signatures depend on it, so never change it for a released fault.
   * - "period": by the time until its repair, as in "during a pause". "cut" does the same with the words "a cut".
   * - "operation", "damage": as a step without an end that can change stored data.
   * - "none": not at all. For example, most rounds have a slow disk, so it would split most signatures.
   */
  readonly blame: "period" | "cut" | "operation" | "damage" | "none";
  /** It mostly widens the moments that other faults must hit, so the shrinker tries early to remove it. */
  readonly isDelay: boolean;
  /** It may start or resume a process. A paused node is resumed for its shutdown. */
  readonly starts: boolean;
}

/** The traits that decide verdicts, because the checks excuse what a fault explains. All of them are required too. */
export interface FaultHarm {
  /**
   * What the fault does to a node, if it does nothing else.
   * - "down": its process exits, and so loses its memory.
   * - "paused", "stalled": none of its threads runs, or one does not. Meanwhile it need not report an error.
   * - "unreachable": it runs, but requests do not arrive. A driver may give up on it, as on one that is down or paused.
   */
  readonly node: "none" | "down" | "paused" | "stalled" | "unreachable";
  /**
   * - "slow": calls block their thread for longer, so the node can seem to ignore a pause.
   * - "errors": calls fail, which excuses an error or an exit of the node.
   * - "oldCopy", "emptied": the node loses stored data. etcd does not promise to survive an old copy.
   * - "damaged": stored bytes change.
   */
  readonly disk: "none" | "slow" | "errors" | "oldCopy" | "emptied" | "damaged";
  /** A node's clock is wrong afterwards, so a period that it measures proves nothing. */
  readonly clock: boolean;
  /**
   * A leader may keep its role without working, so a lease may end late. False only if the leader then either works or
   * is replaced, as long as at most one member is down.
   */
  readonly mayStallLeader: boolean;
}
