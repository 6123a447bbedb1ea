/*
 * Fits a plan to a target, and notes in the plan what it has lost. The run lists that as not tested.
 */
import { isRepair } from "../../../scenarios/plan/faults.ts";
import { type LeftOut, missingWorkloadOf, type Plan } from "../../../scenarios/plan/plan.ts";
import type { Problem, Target } from "../targets/target.ts";

export function fitPlan(plan: Plan, target: Pick<Target, "name" | "fit" | "functions">): Plan | Problem {
  const problem = missingWorkloadOf(plan, target.functions);
  if (problem !== undefined) return { problem };
  const fitted = target.fit(plan);
  if ("problem" in fitted || fitted === plan) return fitted;
  const lost = (kind: LeftOut["kind"], namesOf: (of: Plan) => readonly string[], reason: string): LeftOut[] => {
    const kept = new Set(namesOf(fitted));
    return [...new Set(namesOf(plan))].filter((name) => !kept.has(name)).map((name) => ({ kind, name, reason }));
  };
  const leftOut = [
    ...(plan.leftOut ?? []),
    ...lost("fault", faultNamesOf, `${target.name} cannot have it, or does not promise to survive it`),
    ...lost("check", ({ checks }) => checks, `${target.name} lacks its calls, or does not promise it`),
  ];
  const requires = [...new Set([...(plan.requires ?? []), ...(fitted.requires ?? [])])];
  return { ...fitted, ...(requires.length > 0 && { requires }), ...(leftOut.length > 0 && { leftOut }) };
}

const faultNamesOf = ({ faults }: Plan): string[] =>
  faults
    .filter(({ fault }) => !isRepair(fault))
    .map(({ fault }) => ("powerLoss" in fault && fault.powerLoss === true ? "powerLoss" : fault.fault));
