/*
 * The format of a small scenario: so few members, failures and operations that all interleavings can be explored
 * (`faultline sim --exhaustive`). Nothing is random; budgets limit how often each kind of event may occur on one path.
 * Message loss needs no budget: a message that is never delivered is lost, and every path leaves some undelivered.
 *
 * Source: Jackson, Software Abstractions §5.1.3 (the small scope hypothesis); Lamport, Specifying Systems §14.
 */
import type { MemberConfig } from "../../../core/index.ts";

/** How often each event may occur on one path; each in 0..15. */
export interface SmallBudgets {
  /** An election timeout passes at one member: a follower campaigns, a leader checks its quorum. */
  readonly timeouts: number;
  /** One tick passes at a leader: it sends heartbeats. */
  readonly heartbeats: number;
  /** A member crashes, loses what is not on its disk, and restarts. */
  readonly crashes: number;
  /**
   * A member stops, its disk is emptied, and it restarts. Requires `asksOthers`, and happens only while all other
   * members remember what it acknowledged: otherwise it cannot detect the loss (core/raft/recovery/recovery.ts).
   */
  readonly wipes: number;
  /** A client writes, at a member that believes it leads. */
  readonly writes: number;
  /** A client sends a linearizable read to a member that believes it leads. */
  readonly reads: number;
  /** A message arrives and stays in flight, so that it arrives again. */
  readonly copies: number;
  /** An operator asks a leader to transfer leadership to another member. */
  readonly transfers: number;
}

/** A cluster with so few calls and faults that all of its interleavings can be explored. */
export interface SmallScenario {
  /** Kebab case. */
  readonly name: string;
  /** The guarantee that it verifies, in one sentence. */
  readonly why: string;
  /** Number of voters, 2..5. */
  readonly members: number;
  /** Settings that differ from a member's defaults. */
  readonly config: Partial<MemberConfig>;
  /** True: a write becomes durable in an event of its own, at any later time. False: each write is durable at once. */
  readonly slowDisks: boolean;
  /** True: a restarted member asks the others whether it lost state. False: it trusts its disk. */
  readonly asksOthers: boolean;
  /**
   * "ordered": messages from one member to another arrive in order or not at all, as on a stream. "any": in any order,
   * which has far more states. In both cases messages may be lost or delayed without limit.
   */
  readonly links: "ordered" | "any";
  /**
   * "blank": no member has data. "led": member 1 leads, its first entry is applied everywhere, and no message is in
   * flight. "told": also, the leader has told every member what each of them holds.
   */
  readonly start: "blank" | "led" | "told";
  readonly budgets: SmallBudgets;
}

/** No events. A scenario lists those that it allows. */
export const noBudgets: SmallBudgets = {
  timeouts: 0,
  heartbeats: 0,
  crashes: 0,
  wipes: 0,
  writes: 0,
  reads: 0,
  copies: 0,
  transfers: 0,
};
