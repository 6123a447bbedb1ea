/*
 * Finds the scope that runs a plan. A browser cannot run Go servers, so it uses `scopes.ts` alone.
 */
import { type AnyPlan, isGuestPlan } from "../../scenarios/plan/any-plan.ts";
import type { PlanScope } from "../scopes/scope.ts";
import { ownScopeOf } from "../scopes/scopes.ts";
import { guestScope } from "./scope.ts";

export const scopeOf = (plan: AnyPlan): PlanScope => (isGuestPlan(plan) ? guestScope : ownScopeOf(plan));
