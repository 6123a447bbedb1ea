/*
 * What a run asks of the programs on a world's machines. ../server/ describes etcd and the stores of store files.
 */

import type { CheckResult, Violation } from "../check/verdict.ts";
import type { HistoryEvent } from "../history/history.ts";
import type { Fault, PlannedFault } from "../plan/faults/faults.ts";
import type { Baseline, Plan, PlannedOperation } from "../plan/plan.ts";
import type { Untested } from "../verdict/untested.ts";
import type { AuditedServer, FinalWriter } from "./audited.ts";
import type { Conclusion } from "./checks/conclusion.ts";
import type { MemberClient } from "./clients/member-client.ts";
import type { AllowedErrors } from "./excuses/allowed-errors.ts";
import type { Excused } from "./excuses/ledger.ts";
import type { FaultLog } from "./faults/fault-log.ts";
import type { Machines } from "./faults/machines.ts";
import type { FinalReads } from "./session/final.ts";
import type { Work } from "./work.ts";

/** Ends when the result of the fault is in the history. */
export type MakeFault = (fault: Fault) => Work<unknown>;

/** A check of the states that the nodes show, or the reason why the run lacks it. */
type StateCheck = { conclude(): Conclusion } | { readonly lack: string; readonly doesNotApply?: true };

/** The nodes of one run, as their clients see them. */
export interface Server {
  /** A cluster that was running before can have other nodes than the plan. */
  readonly names: readonly string[];
  /** The nodes that the plan's clients and the final reads call. Absent: all. */
  readonly calledNames?: readonly string[];
  /** The group of each node. Absent: all nodes are alike. */
  readonly groups?: readonly string[] | undefined;
  /** Absent: as for etcd. */
  readonly finalReads?: FinalReads | undefined;
  /** What the server's build lacks, or what of the plan it leaves out. */
  readonly untested?: readonly Untested[] | undefined;
  /** The checks and faults that its user has excluded, each with the reason. */
  readonly exceptions?: readonly Untested[] | undefined;
  /** Absent: a plan's audits leave it alone. */
  readonly audited?: AuditedServer | undefined;
  /** Absent: its writes cannot be repeated after a run. */
  readonly writer?: FinalWriter | undefined;
  /** Absent: it has no store file that could state invariants. */
  readonly states?: { readonly raft: StateCheck; readonly invariants: StateCheck };
  /** Sees the answers of the nodes that the history cannot record. `begin` gets the clock of that history. */
  readonly ownCheck?: {
    begin(nowMs: () => number): void;
    checks(history: readonly HistoryEvent[]): readonly CheckResult[];
  };
  /** Returns what it has observed beside the checks, and cannot explain. */
  doubtsAfter?(history: readonly HistoryEvent[]): readonly Untested[];
  /** Absent: its user cannot allow an error. */
  readonly allowedErrors?: AllowedErrors;
  /** Takes the place of the plan's clients, its healing and the final reads. */
  readonly ownLoad?: OwnLoad;
  /** One for each called node, in their order. */
  clientsOf(user: string | undefined): readonly MemberClient[];
  /** Whether each node serves that runs. */
  allServe(): Work<boolean>;
  /** Whether the node at that position answers a read in time. Absent: the world asks through etcd's API. */
  serves?(node: number, timeoutMs: number): Work<boolean>;
  /** Whether the node at that position is a voter now. Absent: each node is. */
  servesClients?(position: number): boolean;
  /** Returns a write that proves progress if it succeeds. Absent: a put of etcd. */
  readonly progressWrite?: (callId: number) => PlannedOperation;
  /** The load begins. `repetition` is 0 for the plan itself. A later one stops no node, and is not checked. */
  besideLoad?(makeFault: MakeFault, repetition: number): BesideLoad | undefined;
  /** Returns the violation of that check with its remedies, if the user can raise a limit or exclude the check. */
  advised?(check: string, violation: Violation, history: readonly HistoryEvent[]): Violation;
  /** Lets the description learn about its nodes after a run in which none has failed. It may pause and kill them. After `endChecks`, they may also fail. */
  study?(plan: Plan, machines: Machines, endChecks: () => void): Work;
  /** What it has learned in this run. */
  readonly baseline?: Baseline | undefined;
}

/** What an `OwnLoad` gets of its run. */
export interface DrivenRun {
  readonly makeFault: MakeFault;
  readonly record: (event: HistoryEvent) => void;
  readonly log: Pick<FaultLog, "skip" | "drop" | "outcomes">;
}

/** Programs that make their own calls, and check the results themselves. */
export interface OwnLoad extends Pick<BesideLoad, "checks" | "untested"> {
  /** Adds its excused errors to those of the nodes. */
  excused(ofNodes: Excused | undefined): Excused | undefined;
  /** It must make, skip or drop each of the faults. */
  drive(run: DrivenRun, faults: readonly PlannedFault[]): Work;
}

/** Calls that the history does not record, and their checks. */
export interface BesideLoad {
  /** The fault phase is over. */
  endFaults?(): void;
  /** The history is complete. This work may stop and start the nodes. */
  end(load: EndOfLoad): Work;
  checks(): readonly CheckResult[];
  readonly untested: readonly Untested[];
}

export interface EndOfLoad {
  /** All nodes have answered the final reads. */
  readonly isHealthy: boolean;
  /** Runs before the first node is stopped. It may reset the connections of all clients. */
  readonly beforeRestarts: Work;
}
