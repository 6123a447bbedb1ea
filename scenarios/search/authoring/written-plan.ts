/*
 * The plan of a user's scenario. It is validated, and records what the user has asked for.
 */
import { askedChecksOf } from "../../plan/checks.ts";
import { isRepair } from "../../plan/faults/faults.ts";
import type { Plan } from "../../plan/plan.ts";
import { checkPlan } from "../../plan/plan-format.ts";
import type { GenerationContext, Scenario } from "../../plan/scenario.ts";

/** How a world generates the plan of a seed. */
export type Generate = (scenario: Scenario, seed: number) => Plan;

const settingFields = ["config", "memberConfig", "clockOffsetMsMax"] as const;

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
  const faults = (context: GenerationContext) => {
    const all = typeof scenario.faults === "function" ? scenario.faults(context) : scenario.faults;
    const late = all.find(({ atMs, fault, isRandom }) => atMs >= context.safetyMs && !isRepair(fault) && !isRandom);
    if (late === undefined) return all;
    throw new Error(
      `the fault ${late.fault.fault} at ${late.atMs} ms is not before the end of the fault phase at ${context.safetyMs} ms; move it, or raise durationMs`,
    );
  };
  const reading = checkPlan(generate({ ...scenario, asked, faults }, seed));
  if (!reading.ok) throw new Error(reading.error);
  return reading.plan;
}
