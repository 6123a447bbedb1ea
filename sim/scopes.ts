/*
 * The small scopes by name.
 */

import type { SmallScopeName, StepPlan } from "../scenarios/plan/step-plan.ts";
import { listOf, type ValidationIssue } from "../scenarios/shape.ts";
import { raftScope } from "./raft/scope.ts";
import type { SmallScope } from "./steps/small-scope.ts";
import { storeScope } from "./store/scope.ts";

export const smallScopes: { readonly [Name in SmallScopeName]: SmallScope } = { raft: raftScope, store: storeScope };

/** The first mistake in the setup or the steps of a plan file. */
export function stepPlanIssue({ scope, setup, steps }: StepPlan): ValidationIssue | undefined {
  const { setupShape, stepShape } = smallScopes[scope];
  return setupShape(setup, "plan.setup") ?? listOf(stepShape)(steps, "plan.steps");
}
