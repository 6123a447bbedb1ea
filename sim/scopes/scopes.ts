/*
 * The table of scopes. Nothing that it imports needs Node, so a browser can run it too.
 */
import { type AnyPlan, isStepPlan } from "../../scenarios/plan/any-plan.ts";
import type { ScopeName } from "../../scenarios/plan/step-plan.ts";
import { clusterScope } from "./cluster/scope.ts";
import { raftScope } from "./raft/scope.ts";
import type { Scope } from "./scope.ts";
import { serverScope } from "./server/scope.ts";
import { scopeOfSteps } from "./steps/step-scope.ts";
import { storeScope } from "./store/scope.ts";

export const scopes: { readonly [Name in ScopeName]: Scope } = {
  raft: scopeOfSteps(raftScope),
  store: scopeOfSteps(storeScope),
  server: scopeOfSteps(serverScope),
  cluster: clusterScope,
};

/** The scope that runs scenarios, whether built in or from a file. */
export const scenarioScope: ScopeName = clusterScope.name;

/** The scope in which Faultline's own core runs this plan. */
export const ownScopeOf = (plan: AnyPlan): Scope => scopes[isStepPlan(plan) ? plan.scope : scenarioScope];
