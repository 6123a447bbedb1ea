/*
 * The plan of a drill can have a fault that the simulator skips. Its replay may fail without that fault, but it cannot hold.
 * A plan of the simulator can have such a fault too. Its recorded run lacked that fault as well, so its replay can hold.
 */

import { type AnyPlan, isGuestPlan, isStepPlan } from "../../scenarios/plan/any-plan.ts";
import { type Fault, isRepair } from "../../scenarios/plan/faults/faults.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import type { RunResult } from "../../scenarios/verdict/run-result.ts";
import { verdictOfRun } from "../../scenarios/verdict/run-verdict.ts";
import type { Untested } from "../../scenarios/verdict/untested.ts";
import { whyNotOnCore } from "../scopes/cluster/faults.ts";
import { withAbilitiesOf } from "../targets/guest-targets.ts";
import { subjectOf } from "../targets/subject-of.ts";
import { whyNotInProfile } from "../world/profile.ts";

/**
 * Returns the run as unknown if it holds, and its simulator lacks a fault that the recorded run had.
 *
 * @param simulated the plan as the simulator has recorded it. Undefined for the plan of a drill
 */
export function withRequiredFaults(run: RunResult<AnyPlan>, simulated: Plan | undefined): RunResult<AnyPlan> {
  const { plan, verdict, untested = [] } = run;
  if (verdict !== "holds" || isStepPlan(plan) || plan.faults.length === 0) return run;
  const whyNot = whyNotFor(plan);
  const then = simulated && withAbilitiesOf(simulated, plan);
  const whyNotThen = then && whyNotFor(then);
  const lacking = plan.faults.flatMap(({ fault }): Untested[] => {
    const why = whyNot(fault);
    if (why === undefined || isRepair(fault) || whyNotThen?.(fault) !== undefined) return [];
    const reason = `${why}; faultline drill --plan runs this plan on real processes`;
    return [{ kind: "fault", name: fault.fault, reason, isRequired: true, isLasting: true }];
  });
  if (lacking.length === 0) return run;
  return { ...run, ...verdictOfRun({ ...run, plan, untested: [...untested, ...lacking] }) };
}

function whyNotFor(plan: Plan): (fault: Fault) => string | undefined {
  if (!isGuestPlan(plan)) return whyNotOnCore;
  const { profile } = subjectOf(plan.target);
  return (fault) => whyNotInProfile(fault, profile);
}
