/*
 * The plan of a drill can have a fault that the simulator skips. Its replay may fail without that fault, but it cannot hold.
 */
import { verdictOfRun } from "../../scenarios/findings/run-verdict.ts";
import type { Untested } from "../../scenarios/findings/untested.ts";
import { type AnyPlan, isStepPlan } from "../../scenarios/plan/any-plan.ts";
import { isRepair } from "../../scenarios/plan/faults.ts";
import type { RunResult } from "../../scenarios/run.ts";
import { whyNotOnCore } from "../cluster/faults.ts";
import { subjectOf } from "../guest/subject-of.ts";
import { whyNotInProfile } from "../guest/world/profile.ts";
import { isGuestPlan } from "../guest/world/target.ts";

/** Returns the run as unknown if it holds, and its simulator lacks a fault of its plan. */
export function withRequiredFaults(run: RunResult<AnyPlan>): RunResult<AnyPlan> {
  const { plan, verdict, untested = [] } = run;
  if (verdict !== "holds" || isStepPlan(plan) || plan.faults.length === 0) return run;
  const profile = isGuestPlan(plan) ? subjectOf(plan).profile : undefined;
  const lacking = plan.faults.flatMap(({ fault }): Untested[] => {
    const why = profile === undefined ? whyNotOnCore(fault) : whyNotInProfile(fault, profile);
    if (why === undefined || isRepair(fault)) return [];
    const reason = `${why}; faultline drill --plan runs this plan on real processes`;
    return [{ kind: "fault", name: fault.fault, reason, isRequired: true, isLasting: true }];
  });
  if (lacking.length === 0) return run;
  return { ...run, ...verdictOfRun({ ...run, plan, untested: [...untested, ...lacking] }) };
}
