/*
 * What the audits of a run ask of a server and of the run. An audit looks for harm that the plan's clients do not meet,
 * because they mostly reach the leader, and because a later fault often cures a stuck cluster.
 */
import type { HistoryEvent } from "../history/history.ts";
import type { FaultOf } from "../plan/faults/faults.ts";
import { patience } from "./run-on.ts";
import { all, type Work } from "./work.ts";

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
  /**
   * Writes a key that no plan uses, at the node with that position. Returns the error, or undefined after a success.
   *
   * @param timeFactor the call may take this many times as long as usual
   */
  writeAt(node: number, timeFactor?: number): Work<string | undefined>;
  /** As `writeAt`, but it fails whenever a put would. Absent: `writeAt` does so. */
  readonly putAt?: (node: number) => Work<string | undefined>;
  /** Why no key exists for `writeAt`, which must not be called then. Absent: there is one. */
  readonly whyNoWrite?: string | undefined;
  /** Writes again, and returns the other nodes that the client calls before this one has answered. Absent: it calls none. */
  detoursOf?(node: number): Work<readonly string[]>;
  /** Makes that fault, and returns the one of these nodes that has lost a client. Absent: it has no such clients. */
  dropClient?(targets: readonly string[], fault: FaultOf<"dropClient">): Work<string | undefined>;
  /** Returns the reason, or undefined if the node is ready. */
  whyNotReady(node: number): Work<string | undefined>;
  /** Returns the position of a running node that believes that it leads. */
  leader(): Work<number | undefined>;
  /** Whether that node believes that it leads, or undefined if it does not answer. Absent: its log shows elections. */
  readonly leads?: (node: number) => Work<boolean | undefined>;
  /** Its world reports each election at once, so the faults do not poll `leads`. */
  readonly reportsElections?: boolean | undefined;
}

/** Makes the calls of the check `final-writes`. */
export interface FinalWriter {
  /** Returns none if the run had no fault, or no write has succeeded after its healing. */
  writesAfter(history: readonly HistoryEvent[]): readonly FinalWrite[];
  /** If an operation of the store has failed in the run, calls each again. Returns those that no node carries out. */
  failingOperations(history: readonly HistoryEvent[]): Work<readonly WriteError[]>;
  /** Whether all nodes run. A node that is down may be the only one for some keys. */
  isWhole(): boolean;
}

/** One kind of write on one key. */
export interface FinalWrite {
  readonly name: string;
  /** Undefined: a new one. */
  readonly key?: string | undefined;
  /** Absent: any node may accept it. */
  readonly node?: string;
  /** Undefined: a short value. */
  readonly valueBytes?: number | undefined;
  /** The ids of its last success in the history, and of its first two failures since then. */
  readonly calls: readonly number[];
  /** Asks the nodes in turn, and returns no error if one succeeds. The node that has last taken a write comes first. */
  attempt(): Work<readonly WriteError[]>;
}

/** A call of that name has failed at that node. */
export interface WriteError {
  readonly name: string;
  readonly node: string;
  readonly message: string;
}

/** The work that a node does. */
export interface Activity {
  /** Calls that send bytes, connect, or change a file. */
  writes: number;
  lines: number;
  /** The time for which its threads have computed or polled. */
  busyMs: number;
}

/** Counts the work of the nodes. */
export interface ActivityMeter {
  /** Since the beginning of the run. */
  of(node: string): Readonly<Activity>;
  /** The end of its log. */
  linesOf(node: string): readonly string[];
  /** Names its busiest thread or goroutine with its functions, if the world can. */
  busyPlaceOf(node: string): string | undefined;
  /** No client reaches a node during that work. */
  withoutClients<Result>(work: Work<Result>): Work<Result>;
}

/** The pause before an audit asks again. */
export const askAgainMs = 200;

/** Whether one of the nodes at these positions takes a write, if the call may be very slow. */
export function* takesWrite(server: AuditedServer, nodes: readonly number[]): Work<boolean> {
  return (yield* all(nodes.map((node) => server.writeAt(node, patience)))).includes(undefined);
}
