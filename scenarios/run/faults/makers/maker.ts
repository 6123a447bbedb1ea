/*
 * The maker of a fault finds the members, skips a fault that would change nothing, calls one method of the world's
 * `Machines`, and describes the result.
 */
import type { Fault, FaultName, FaultOf, FaultTarget } from "../../../plan/faults/faults.ts";
import type { AuditedServer } from "../../audited.ts";
import type { ElectionWatch } from "../../elections.ts";
import type { OnMissedLimit } from "../../run-on.ts";
import { ready, type Turns, type Work } from "../../work.ts";
import { type FaultResult, skipped } from "../fault-effect.ts";
import type { FaultLog } from "../fault-log.ts";
import { roleRemark, withMember } from "../fault-targets.ts";
import type { Interrupts, InterruptWorld } from "../interrupts.ts";
import type { Machines } from "../machines.ts";

/** What the table needs for the faults that it begins itself. */
export interface TableWorld extends Pick<InterruptWorld, "nowMs" | "later"> {
  /** With `leads`, the table sees the elections itself. */
  readonly server?: Pick<AuditedServer, "leads" | "reportsElections" | "failoverMs" | "dropClient"> | undefined;
  /** It must lead to `Faults.make`. */
  readonly makeFault: (fault: Fault) => Work<unknown>;
  /** Absent: the run goes on at once after a missed time limit. */
  readonly missed?: OnMissedLimit | undefined;
  /** Starts the work beside the faults of the plan. Its error ends the run. */
  readonly launch: <Result>(work: Work<Result>, done?: (result: Result) => void) => void;
}

/** The state of the faults of one run. */
export interface Run {
  readonly world: TableWorld;
  readonly machines: Machines;
  readonly log: FaultLog;
  readonly interrupts: Interrupts;
  readonly elections: ElectionWatch | undefined;
  /** The members that have had neither a failing disk nor a shutdown since a healing. */
  readonly healed: Set<string>;
  readonly damaged: Set<string>;
  /** The members whose disks have had errors since their last repair. */
  readonly failing: Set<string>;
  /** By member: how far the fault `wrongClock` has moved its clock since the last healing. */
  readonly wrongClocksMs: Map<string, number>;
  /** A cut has been made since the network was healed. */
  isCut: boolean;
  /** Of membership changes and operations. */
  readonly turns: Turns;
  /** The check `leaks` repeats a plan, so a run can have several fault phases. */
  endedPhases: number;
}

/** Returns undefined if the result is recorded later. */
export type Maker<Of> = (fault: Of, run: Run) => Work<FaultResult | undefined>;
export type Makers<Names extends FaultName> = { readonly [Name in Names]: Maker<FaultOf<Name>> };

export const skip = (reason: string, members?: readonly string[]) => ready(skipped(reason, members));

export const lacking = () => skip("this world does not have the fault");

/** Gives a change of the machines its result. */
export function* described<Result>(change: Work, result: Result): Work<Result> {
  yield* change;
  return result;
}

/** For a fault that hits one member. `make` returns the result, or only its detail, to which the role is then added. */
export const onMember =
  <Of extends { readonly target: FaultTarget }>(
    make: (name: string, fault: Of, run: Run) => Work<FaultResult | string | undefined>,
  ): Maker<Of> =>
  (fault, run) =>
    withMember(fault.target, run.machines, function* (name) {
      const made = yield* make(name, fault, run);
      return typeof made === "string" ? { members: [name], detail: made + roleRemark(fault.target) } : made;
    });
