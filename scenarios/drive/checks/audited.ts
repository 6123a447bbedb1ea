/*
 * What the audits of a run ask of a server and of the run. An audit looks for harm that the plan's clients do not meet,
 * because they mostly reach the leader, and because a later fault often cures a stuck cluster.
 */
import type { Later } from "../../later.ts";
import type { Fault } from "../../plan/faults.ts";
import type { Machines } from "../machines.ts";
import type { Work } from "../work.ts";

export interface AuditedServer {
  /** About how long it needs to replace a failed node. */
  readonly failoverMs: number;
  /** True: it must take writes without a minority of its nodes. */
  readonly needsOnlyMajority: boolean;
  readonly survivesKills: boolean;
  readonly survivesPauses: boolean;
  /** True: an operation may disturb it until the healing, for example because it removes a node. */
  readonly hasLastingOperations?: boolean;
  /** Returns the nodes of which one must take a write while only these are connected. Empty: they are too few. */
  writersAmong(calm: readonly string[]): readonly string[];
  /** Returns the remedy for a server that takes no write while these nodes are away. Absent: there is none. */
  remedyWithout?(away: readonly string[]): string;
  /** Writes a key that no plan uses, at the node with that position. Returns the error, or undefined after a success. */
  writeAt(node: number): Work<string | undefined>;
  /** Returns the reason, or undefined if the node is ready. */
  whyNotReady(node: number): Work<string | undefined>;
  /** Returns the position of a running node that believes that it leads. */
  leader(): Work<number | undefined>;
}

export interface AuditWorld {
  readonly server: AuditedServer;
  readonly machines: Pick<Machines, "names" | "stateOf" | "pause" | "resume">;
  readonly isDamaged: (name: string) => boolean;
  /** The time limit for progress. */
  readonly boundMs: number;
  readonly nowMs: () => number;
  readonly later: Later;
  readonly launch: (work: Work) => void;
  readonly makeFault: (fault: Fault) => Work<unknown>;
}

/** The pause before an audit asks again. */
export const askAgainMs = 200;
