/*
 * Finds the scope that runs a plan. A browser cannot run stock etcd, so it uses `scopes.ts` alone.
 */
import type { AnyPlan } from "../scenarios/plan/any-plan.ts";
import { etcdScope } from "./guest/scope.ts";
import { isEtcdPlan } from "./guest/servers/etcd/builds.ts";
import type { PlanScope } from "./scope.ts";
import { ownScopeOf } from "./scopes.ts";

export const scopeOf = (plan: AnyPlan): PlanScope => (isEtcdPlan(plan) ? etcdScope : ownScopeOf(plan));
