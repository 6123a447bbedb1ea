/*
 * Finds the scope that runs a plan. A browser cannot run Go servers, so it uses `scopes.ts` alone.
 */
import type { AnyPlan } from "../scenarios/plan/any-plan.ts";
import { guestScope } from "./guest/scope.ts";
import { isGuestPlan } from "./guest/world/target.ts";
import type { PlanScope } from "./scope.ts";
import { ownScopeOf } from "./scopes.ts";

export const scopeOf = (plan: AnyPlan): PlanScope => (isGuestPlan(plan) ? guestScope : ownScopeOf(plan));
