/*
 * What the world asks of the programs that run on its machines. etcd is one such description, and a store file another.
 */
import type { CheckResult } from "../../../scenarios/check/verdict.ts";
import type { Operations, Operator } from "../../../scenarios/drive/machines.ts";
import type { MemberClient } from "../../../scenarios/drive/member-client.ts";
import type { Work } from "../../../scenarios/drive/work.ts";
import type { Untested } from "../../../scenarios/findings/untested.ts";
import type { Tested } from "../../../scenarios/history/tested.ts";
import type { DamageKind } from "../../../scenarios/plan/fault-fields.ts";
import type { Fault } from "../../../scenarios/plan/faults.ts";
import type { FinalReads } from "../../../scenarios/session/final.ts";
import type { MayGrow } from "./growth-limits.ts";
import type { GuestNode } from "./node.ts";
import type { Exit, Stage } from "./stage.ts";
import type { Decoder } from "./trace-recorder.ts";

/** Creates the server of one run. */
export interface ServerKind<Made extends Server = Server> {
  /** Names the random streams of the run. */
  readonly name: string;
  create(stage: Stage): Made;
}

export type MakeFault = (fault: Fault) => Work<unknown>;

/** Calls that the history does not record. */
export interface BesideLoad {
  /** The history is complete. It may stop and start the nodes. */
  end(cluster: EndOfLoad): Work;
  checks(): readonly CheckResult[];
  readonly untested: readonly Untested[];
}

interface EndOfLoad {
  /** All nodes have answered the final reads. */
  readonly isHealthy: boolean;
  /** Runs before the first node is stopped. It may reset the connections of all clients. */
  readonly beforeRestarts?: Work;
}

export interface Server {
  /** One for each member of the plan. */
  readonly nodes: readonly GuestNode[];
  readonly origin: { readonly target: string; readonly tested: Tested; readonly startRevision: number };
  readonly finalReads: FinalReads;
  /** Absent: the faults that need the server's API are skipped. */
  readonly operator?: Operator;
  readonly operations?: Operations | undefined;
  /** Absent: no fault damages its files. */
  readonly survivesDamage?: readonly DamageKind[] | undefined;
  readonly restartsAfterDiskError?: boolean | undefined;
  /** Absent: no file can state a limit for its pools and caches. */
  readonly mayGrow?: MayGrow;
  /** What its builds lack, or what of the plan it leaves out. */
  readonly untested?: readonly Untested[];
  /** Starts the initial nodes, and calls `onServing` when all of them serve. Otherwise it gives the run up. */
  start(onServing: () => void): void;
  /** The history has begun. */
  begin(): void;
  /** The load begins. `repetition` is 0 for the plan itself. A later one stops no node, and is not checked. */
  besideLoad?(makeFault: MakeFault, repetition: number): BesideLoad | undefined;
  /** One for each node. */
  clientsOf(user: string | undefined): readonly MemberClient[];
  /** Whether each node serves that runs. */
  allServe(answer: (isServing: boolean) => void): void;
  /** Brings the `belief` of each node up to date. Absent: it always is. */
  learnRoles?(done: () => void): void;
  /** Whether the server itself deals with a node that has ended. */
  handlesExit?(node: GuestNode, exit: Exit): boolean;
  /** The checks of what no client sees, apart from crashes. */
  checks(): readonly CheckResult[];
  /** How a trace reads the connections to that port. Undefined: it leaves them out. */
  decoderOf(port: number): Decoder | undefined;
}
