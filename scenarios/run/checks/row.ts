/*
 * The form of a row in table.ts. A row says which means it needs. Each world must offer each of the means or give the
 * reason why it cannot, so a new kind of guest cannot lose a check in silence.
 */
import type { HistoryEvent } from "../../history/history.ts";
import type { Later } from "../../later.ts";
import type { Fault } from "../../plan/faults/faults.ts";
import type { ActivityMeter, AuditedServer, FinalWriter } from "../audited.ts";
import type { NodeEvent } from "../events.ts";
import type { Outcome } from "../faults/fault-effect.ts";
import type { Machines } from "../faults/machines.ts";
import type { PlanOutcome } from "../plan-runner.ts";
import type { OnMissedLimit } from "../run-on.ts";
import type { Work } from "../work.ts";
import type { Conclusion } from "./conclusion.ts";

/** What commands, store files and the manual know about a check. */
export interface CheckFacts {
  readonly name: string;
  /** What holds if it passes, in one sentence. */
  readonly meaning: string;
  /** The parts that `except` of a store file can name alone, with their meanings. */
  readonly parts?: { readonly [name: string]: string };
  /** No mistake in a store file can break it, so the baseline run does not blame the file. */
  readonly isOfServer?: true;
  /** Its violations are hangs. The last errors and the blocked functions of the nodes tell their causes apart. */
  readonly findsHangs?: true;
  /** The condition under which a correct server violates the check. The remedy quotes it, and suggests `except`. */
  readonly legalIf?: string;
}

/** A check that observes the nodes, or acts on them, during a run. */
export interface NodeCheck<Needed extends keyof Means = keyof Means> extends CheckFacts {
  readonly needs: readonly Needed[];
  /** It changes the run or costs time, so it takes place only if the plan names it in `audits`. */
  readonly isAudit?: true;
  /** It also takes place if the user has excluded it, and must then report only runtime errors such as SIGSEGV. */
  readonly alwaysFindsBugs?: true;
  readonly begin: (run: CheckedRun & Pick<Means, Needed>) => Observer;
}

/** What only some worlds and servers can offer. */
export interface Means {
  /** The world starts the processes, and emits their ends. */
  readonly machines: Pick<Machines, "names" | "stateOf" | "pause" | "resume" | "restartsAfterDiskError">;
  /** The world emits the events of the nodes' logs. */
  readonly logs: object;
  readonly server: AuditedServer;
  readonly writer: FinalWriter;
  readonly activity: ActivityMeter;
  /** Only a world can look into its processes, so it brings this observer. */
  readonly holdings: Observer;
  /** Only some nodes show their states, so their server brings these observers. */
  readonly raft: Observer;
  readonly invariants: Observer;
}

/** The reason why a world or a server cannot offer something. */
export interface Lack {
  readonly lack: string;
  /** No world has these means for this kind of target, so a check that needs them is no gap. */
  readonly doesNotApply?: true;
}

/** Each of the means, or the reason for its absence. */
export type Offers = { readonly [Name in keyof Means]: Means[Name] | Lack };

/** The means that no drill has. */
export const lacksInRealTime = {
  activity: { lack: "a drill cannot count the writes of a node; faultline sim does" },
  holdings: { lack: "a drill cannot look into a process; faultline sim can" },
} as const satisfies Partial<Offers>;

/** What each check gets of its run. */
export interface CheckedRun {
  readonly names: readonly string[];
  /** The time limit for progress. */
  readonly boundMs: number;
  readonly nowMs: () => number;
  readonly later: Later;
  readonly launch: (work: Work) => void;
  readonly makeFault: (fault: Fault) => Work<unknown>;
  /** What came of the faults so far. */
  readonly outcomes: () => readonly Outcome[];
  readonly isDamaged: (name: string) => boolean;
  /** Whether the node has ended by itself, and is about to be started again. */
  readonly isRestarting: (name: string) => boolean;
  /** Whether the user has excluded that check, or that part of one. */
  readonly excepts: (name: string) => boolean;
  /** Whether the run must end early. Absent: it never must. */
  readonly isInterrupted?: () => boolean;
  readonly missed: OnMissedLimit;
}

/** The argument of a check that makes its own calls and faults. */
export type AuditWorld = CheckedRun & Pick<Means, "machines" | "server">;

/** The state of a run when it is over. */
export interface RunEnd {
  readonly history: readonly HistoryEvent[];
  /** Undefined if the run has not carried out its whole plan. */
  readonly outcome: PlanOutcome | undefined;
}

/** One check in one run. Its methods stand in the order of the run's phases. */
export interface Observer {
  note?(event: NodeEvent): void;
  /** The nodes serve, and the history has not begun. */
  beforePlan?(): Work;
  /** May delay the next fault of the plan. Returns false if only repairs may follow. */
  mayGoOn?(): Work<boolean>;
  aroundFault?(making: Work): Work;
  /** A round has ended, and all nodes serve. */
  atCheckpoint?(): Work;
  beforeHealing?(): void;
  /** Returns the nodes that it has restarted. If there are any, the final reads and this step are repeated. */
  afterFinalReads?(): Work<readonly string[]>;
  /** Runs before the work beside the load restarts the nodes. */
  beforeRestarts?(): Work;
  /** The history is complete, all nodes serve, and none has failed. */
  afterPlan?(end: RunEnd): Work;
  /** It may be called several times. */
  conclude(end: RunEnd): Conclusion;
}
