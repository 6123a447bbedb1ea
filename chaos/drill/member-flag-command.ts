/*
 * The option `--member-flag` of `faultline drill`. The flags become part of each plan, so that its plan.json repeats them.
 */
import { UsageError } from "../../reports/exit-code.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import { memberFlag } from "../../scenarios/plan/plan-shape.ts";
import { issueText } from "../../scenarios/shape.ts";
import type { Target } from "./target.ts";

/**
 * Returns a function that gives these flags to every member of a plan.
 *
 * @throws UsageError for a wrong flag, or a cluster that the drill does not start
 */
export function addingMemberFlags(flags: readonly string[], target: Target): (plan: Plan) => Plan {
  if (flags.length === 0) return (plan) => plan;
  if (target.kind === "endpoints")
    throw new UsageError("--member-flag cannot change a cluster that is already running");
  for (const flag of flags) {
    const issue = memberFlag(flag, "--member-flag");
    if (issue !== undefined) throw new UsageError(issueText(issue));
  }
  return (plan) => ({
    ...plan,
    members: plan.members.map((member) => ({ ...member, flags: [...(member.flags ?? []), ...flags] })),
  });
}
