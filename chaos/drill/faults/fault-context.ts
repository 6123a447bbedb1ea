/*
 * The parts of a drill that its faults need. Only for members that the drill has started.
 */

import type { Fault } from "../../../scenarios/plan/faults/faults.ts";
import type { RequestMoment } from "../../../scenarios/plan/faults/moments.ts";
import type { FaultResult } from "../../../scenarios/run/faults/fault-effect.ts";
import type { Cluster } from "../members/cluster.ts";
import type { MemberProcesses } from "../members/member-processes.ts";
import type { Background } from "./background.ts";

export interface FaultContext {
  readonly cluster: Cluster;
  readonly processes: MemberProcesses;
  readonly background: Background;
  /** The time of the history. */
  readonly nowMs: () => number;
  /** Records a result that comes after the fault's turn. */
  readonly record: (fault: Fault, result: FaultResult) => void;
  readonly makeFault: (fault: Fault) => Promise<void>;
  /** Reports a moment of a request that the drill makes itself. */
  readonly notice: (moment: RequestMoment, member: string) => void;
}
