/*
 * Reads a plan file of any scope. For a small scope it validates only the outer fields: the scope itself defines its
 * setup and its steps.
 */

import { isRecord, issueText, listOf, objectOf, oneOfTexts, type Shape, satisfying, wholeNumber } from "../shape.ts";
import type { Plan, PlannedTarget } from "./plan.ts";
import { checkStored, type PlanReading, parsePlanWith } from "./plan-format.ts";
import { type StepPlan, smallScopeNames, stepPlanFormat, stepPlanVersion } from "./step-plan.ts";

/** The plan of any scope: a timeline for a cluster, or steps for a small scope. */
export type AnyPlan = Plan | StepPlan;

export const isStepPlan = (plan: unknown): plan is StepPlan => isRecord(plan) && plan["format"] === stepPlanFormat;

/** A plan whose members are other programs than Faultline's core. The simulator runs them as guests. */
export type GuestPlan = Plan & { readonly target: Exclude<PlannedTarget, { kind: "core" }> };

export const isGuestPlan = (plan: AnyPlan | undefined): plan is GuestPlan =>
  plan !== undefined && !isStepPlan(plan) && plan.target.kind !== "core";

const anything: Shape = () => undefined;

const stepPlanShape = objectOf({
  format: anything,
  version: satisfying(
    (value) => value === stepPlanVersion,
    `is not the version ${stepPlanVersion} this program reads`,
    "use the program that wrote it",
  ),
  scope: oneOfTexts(smallScopeNames),
  seed: wholeNumber({ min: 0, max: Number.MAX_SAFE_INTEGER }),
  setup: anything,
  steps: listOf(anything),
});

export const parseAnyPlan = (text: string): PlanReading<AnyPlan> => parsePlanWith(text, checkAnyPlan);

function checkAnyPlan(value: unknown): PlanReading<AnyPlan> {
  if (!isStepPlan(value)) return checkStored(value);
  const issue = stepPlanShape(value, "plan");
  return issue === undefined ? { ok: true, plan: value } : { ok: false, error: issueText(issue) };
}
