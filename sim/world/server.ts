/*
 * What the simulator needs of a server beyond what a run needs: its nodes, their start, and how a trace reads them.
 */

import type { DirectoryNode } from "../../scenarios/disk/file-tree.ts";
import type { HistoryEvent } from "../../scenarios/history/history.ts";
import type { Tested } from "../../scenarios/history/tested.ts";
import type { BudgetTerms } from "../../scenarios/plan/budget-limits.ts";
import type { PlannedFault } from "../../scenarios/plan/faults/faults.ts";
import type { Operations, Operator, OwnFaults } from "../../scenarios/run/faults/machines.ts";
import type { Origin } from "../../scenarios/run/run.ts";
import type { Server } from "../../scenarios/run/server.ts";
import type { Work } from "../../scenarios/run/work.ts";
import type { LostDisks } from "../../scenarios/targets/etcd/lost-disks.ts";
import type { Survey } from "../../scenarios/targets/folder/search/points.ts";
import type { Absences } from "../../scenarios/targets/store/absences.ts";
import type { StoreFacts } from "../../scenarios/targets/store/facts.ts";
import type { RunResult, StoryStep } from "../../scenarios/verdict/run-result.ts";
import type { GuestNode } from "./node.ts";
import type { Stage } from "./stage.ts";
import type { Decoder } from "./trace-recorder.ts";

/** Creates the server of one run. */
export interface ServerKind<Made extends GuestServer = GuestServer> {
  /** Names the random streams of the run. */
  readonly name: string;
  create(stage: Stage): Made;
}

/** The faults of single messages. */
export interface CoreMessages {
  /** One fault for each message that a fault has hit so far. */
  readonly hits: readonly PlannedFault[];
  readonly arm: NonNullable<OwnFaults["hitMessages"]>;
  end(): void;
}

export interface GuestServer extends Server {
  /** One for each member of the plan. */
  readonly nodes: readonly GuestNode[];
  /** The snapshots that the nodes have begun so far. Absent: the server does not know them. */
  readonly snapshots?: RunResult["snapshots"];
  /** False while the services of a folder start, which is a part of its history. */
  readonly isSetUp?: boolean;
  readonly origin: Pick<Origin, "target" | "startRevision"> & { readonly tested: Tested };
  /** Absent: the faults that need the server's API are skipped. */
  readonly operator?: Operator;
  readonly operations?: Operations | undefined;
  /** Absent: its nodes get no old, empty or damaged disk of a member. */
  readonly lostDisks?: LostDisks | undefined;
  /** Its nodes are Faultline's member, which promises more than etcd. */
  readonly isOwnMember?: boolean;
  /** Only cores have it. */
  readonly messages?: CoreMessages | undefined;
  /** The simulator itself carries out the asynchronous file calls of its nodes. */
  readonly hasThreadPools?: boolean;
  /** What the machines of its scripts have lacked. */
  readonly absences?: Absences;
  /** Absent: it has no store file. */
  readonly store?: StoreFacts;
  readonly budgetTerms: BudgetTerms;
  /** Starts the initial nodes, and ends when all of them serve. Otherwise it returns the problem. */
  start(): Work<string | undefined>;
  /** The history has begun. */
  begin?(): void;
  /** Brings the `belief` of each node up to date. Absent: it always is. */
  learnRoles?(): Work;
  /** Whether Faultline waits for the role of that node now. No fault breaks the connection of such a question. */
  isAsked?(node: string): boolean;
  /** Returns the time of the longest successful call since the last request, if it has exceeded the limit of a call. */
  takeSlowCallMs?(): number | undefined;
  /** How a trace reads the connections to that port. Undefined: it leaves them out. */
  decoderOf(port: number): Decoder | undefined;
  /** The lane of the client that opens a connection on that machine now. Default: that of the machine. */
  dialerAt?(ip: number): string | undefined;
  /** What the run has found out for the search of a folder. */
  readonly survey?: Survey;
  /** Absent: reports choose the steps among the calls of the history. */
  storyOf?(history: readonly HistoryEvent[]): readonly StoryStep[];
  /** The files of each machine as its last fault has left them. */
  damagedDisks?(): ReadonlyMap<string, DirectoryNode>;
  /** The files of this computer that its nodes have read so far. */
  filesRead?(): Pick<RunResult, "projectFiles">;
}
