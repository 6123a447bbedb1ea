/*
 * Builds plans of the store scope for one member.
 */
import type { PutOperation } from "../../../../scenarios/history/history.ts";
import { type StepPlan, stepPlanFormat, stepPlanVersion } from "../../../../scenarios/plan/step-plan.ts";
import type { Settings, StepOperation, StoreSetup, StoreStep } from "../../../../sim/scopes/store/plan.ts";

export { allKeys as all } from "../../../../scenarios/history/etcd-model/kv.ts";

export const planOf = (steps: readonly StoreStep[], n1: Settings = {}): StepPlan<StoreSetup, StoreStep> => ({
  format: stepPlanFormat,
  version: stepPlanVersion,
  scope: "store",
  seed: 1,
  setup: { size: "short", n1 },
  steps,
});

export const call = (operation: StepOperation, user?: string): StoreStep => ({
  step: "call",
  member: "n1",
  operation,
  ...(user === undefined ? {} : { user }),
});

export const put = (key: string): PutOperation => ({ op: "put", key, value: "v" });

export const enableAuthentication = [
  call({ op: "auth", change: "addUser", user: "root", password: "p" }),
  call({ op: "auth", change: "grantRole", user: "root", role: "root" }),
  call({ op: "auth", change: "enable" }),
];
