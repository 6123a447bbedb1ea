/*
 * The plan of a user's scenario. It is validated, and records what the user has asked for.
 */
import { askedChecksOf } from "../plan/checks.ts";
import { isRepair } from "../plan/faults.ts";
import type { Plan } from "../plan/plan.ts";
import { checkPlan } from "../plan/plan-format.ts";
import type { GenerationContext, Scenario } from "../plan/scenario.ts";

/** How a world generates the plan of a seed. */
export type Generate = (scenario: Scenario, seed: number) => Plan;

const settingFields = ["config", "memberConfig", "clockOffsetMsMax"] as const;
const afterTheEnd = "it is planned after the end of the fault phase; move it, or raise durationMs";

/** @throws Error that names the wrong field of the plan */
export function writtenPlanOf(scenario: Scenario, seed: number, generate: Generate): Plan {
  const requires = askedChecksOf(scenario.checks);
  const ownSettings = settingFields.flatMap((field) =>
    scenario.cluster[field] === undefined ? [] : `cluster.${field}`,
  );
  const asked = {
    isWritten: true,
    ...(requires.length > 0 && { requires }),
    ...(ownSettings.length > 0 && { ownSettings }),
  };
  const late = new Set<string>();
  const faults = (context: GenerationContext) => {
    const all = typeof scenario.faults === "function" ? scenario.faults(context) : scenario.faults;
    for (const { atMs, fault } of all) if (atMs >= context.safetyMs && !isRepair(fault)) late.add(fault.fault);
    return all;
  };
  const plan = generate({ ...scenario, asked, faults }, seed);
  const leftOut = [...(plan.leftOut ?? []), ...[...late].map((name) => ({ kind: "fault", name, reason: afterTheEnd }))];
  const reading = checkPlan({ ...plan, ...(leftOut.length > 0 && { leftOut }) });
  if (!reading.ok) throw new Error(reading.error);
  return reading.plan;
}
