/*
 * What the world asks of the programs that run on its machines. etcd is one such description, and a store file another.
 */
import type { CheckResult } from "../../../scenarios/check/verdict.ts";
import type { FaultResult } from "../../../scenarios/drive/fault-effect.ts";
import type { MemberClient } from "../../../scenarios/drive/member-client.ts";
import type { Untested } from "../../../scenarios/findings/untested.ts";
import type { Tested } from "../../../scenarios/history/tested.ts";
import type { FaultOf } from "../../../scenarios/plan/faults.ts";
import type { RequestMoment } from "../../../scenarios/plan/moments.ts";
import type { FinalReads } from "../../../scenarios/session/final.ts";
import type { MemberChange } from "../../../scenarios/session/operator.ts";
import type { GuestNode } from "./node.ts";
import type { Exit, Stage } from "./stage.ts";
import type { Decoder } from "./trace-recorder.ts";

/** Creates the server of one run. */
export interface ServerKind<Made extends Server = Server> {
  /** Names the random streams of the run. */
  readonly name: string;
  create(stage: Stage): Made;
}

export interface Server {
  /** One for each member of the plan. */
  readonly nodes: readonly GuestNode[];
  readonly origin: { readonly target: string; readonly tested: Tested; readonly startRevision: number };
  readonly finalReads: FinalReads;
  /** Absent: the faults that need the server's API are skipped. */
  readonly operator?: Operator;
  /** What its builds lack. */
  readonly untested?: readonly Untested[];
  /** Starts the initial nodes, and calls `onServing` when all of them serve. Otherwise it gives the run up. */
  start(onServing: () => void): void;
  /** The history has begun. */
  begin(): void;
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

export type Done = (result: FaultResult) => void;

/** Makes the faults that need the server's API. */
export interface Operator {
  /** Runs the work after all earlier work of this kind. */
  inTurn(work: (done: () => void) => void): void;
  change(change: MemberChange, done: Done): void;
  transfer(nodes: { readonly from: GuestNode; readonly to: GuestNode }, done: Done): void;
  /** Disarms the alarms of a full disk for some seconds. */
  disarm(): void;
  defragment(node: GuestNode, notice: (moment: RequestMoment) => void, done: Done): void;
  enableDowngrade(node: GuestNode, version: string, done: Done): void;
  changeRelease(node: GuestNode, fault: FaultOf<"changeRelease">, done: Done): void;
}
