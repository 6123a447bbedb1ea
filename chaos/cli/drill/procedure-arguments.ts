/*
 * Finds the operator's own command among the arguments of `faultline drill`, and refuses the options that do not fit it.
 */
import { UsageError } from "../../../reports/host/exit-code.ts";
import { ownCommandOf, refuseOwnCommand } from "../../../reports/load/built-in.ts";
import { procedureEvent } from "../../../scenarios/history/procedure.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import type { Words } from "../../drill/members/cluster-options.ts";
import type { DrillFlags } from "./choose-campaign.ts";

type Flags = Omit<DrillFlags, "network">;

/** @param operands the arguments that are no options, including those after `--` @throws UsageError */
export function procedureOf(argv: readonly string[], operands: readonly string[], flags: Flags): Words | undefined {
  const words = ownCommandOf(argv);
  if (words === undefined) return undefined;
  if (flags.target?.startsWith("nodes:") !== true) refuseOwnCommand(argv);
  if (operands.length > words.length)
    throw new UsageError(
      `the drill makes no fault during a command; leave ${operands[0]} out, and drill it separately`,
    );
  const { from, seeds, shard, searchS, probe } = flags;
  const others = { "--from": from, "--seeds": seeds, "--shard": shard, "--search-s": searchS, "--probe": probe };
  const [other] = Object.entries(others).find(([, value]) => value !== undefined) ?? [];
  if (other !== undefined)
    throw new UsageError(`a command after -- runs once, under a load of its own; leave ${other} out`);
  return words;
}

/** A plan file never has the command itself. @throws UsageError */
export function checkPlanOfProcedure(plan: Plan, { plan: path, procedure }: Flags): void {
  if (isProcedurePlan(plan) === (procedure !== undefined)) return;
  throw new UsageError(
    procedure === undefined
      ? `--plan ${path} is the load of a procedure; add --target nodes:FILE, and its command after --`
      : `--plan ${path} is no plan of a procedure; leave it out, or the command after --`,
  );
}

/** A scenario of a user may have the same name. */
const isProcedurePlan = ({ scenario, isWritten, faults }: Plan): boolean =>
  scenario === procedureEvent && isWritten !== true && faults.length === 0;
