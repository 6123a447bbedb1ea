/*
 * Fits a plan to the target and the machine of a drill. The fitted plan has only faults that they can make.
 */
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { fitPlan, type NamedFaults, type Problem } from "../../../scenarios/search/fit-plan.ts";
import { whyNotPossible } from "../../drill/machine/abilities.ts";
import type { DrillOptions } from "../../drill/record/drill-plans.ts";

export function fitDrill(
  plan: Plan,
  { target, machine: { capabilities } }: Pick<DrillOptions, "target" | "machine">,
  named: NamedFaults,
): Plan | Problem {
  return fitPlan(plan, { whyNot: (fault) => whyNotPossible(fault, capabilities), ...target }, named);
}
