/*
 * How both worlds fit plans to a store file: it refuses a name that the file lacks, and knows the remedy for each loss.
 */

import { isRole } from "../../plan/faults/fault-fields.ts";
import type { Fault } from "../../plan/faults/faults.ts";
import { withoutPowerLoss } from "../../plan/faults/interrupt-faults.ts";
import type { Plan } from "../../plan/plan.ts";
import type { Pace } from "../../plan/profile.ts";
import type { Fitting } from "../../search/fit-plan.ts";
import { didYouMean } from "../../similar-names.ts";
import { survives } from "./contract.ts";
import type { StoreFacts } from "./facts.ts";
import { planOnStore, type RandomOf } from "./store-plan.ts";

/** @param pace limits a load that replaces the plan's own */
export function storeFitting(name: string, store: StoreFacts, randomOf: RandomOf, pace?: Pace): Fitting {
  const { operations = [] } = store;
  return {
    name,
    functions: store.has,
    fit(plan) {
      const named = plan.faults.flatMap(({ fault }) => (fault.fault === "operation" ? fault.name : []));
      const unknown = named.find((each) => !operations.includes(each));
      if (unknown === undefined) return planOnStore(plan, store, randomOf, pace);
      const otherwise = operations.length === 0 ? "add it to operations" : `use one of ${operations.join(", ")}`;
      const remedy = didYouMean(unknown, operations, otherwise);
      return { problem: `scenario ${plan.scenario} names the operation "${unknown}", which ${name} lacks; ${remedy}` };
    },
    remedyFor: (fault, made, plan) => remedyFor(fault, made, plan, store),
  };
}

function remedyFor(fault: Fault, made: Fault | undefined, plan: Plan, store: StoreFacts): string | undefined {
  const { has, nodes } = store;
  if (withoutPowerLoss(fault) !== fault && !survives(store, "powerLoss"))
    return "the store file excludes power losses, so plan a kill, or remove that exception";
  if (fault.fault === "damageDisk" && made === undefined) return `add "${fault.how}" to survivesDamage`;
  if (fault.fault === "silenceConnections" && made === undefined && nodes > 1) return "add limits.silenceMs";
  if (made?.fault === "terminate" && fault.fault === "shutDown")
    return "add limits.stopMs to check its time and its exit code";
  if (made?.fault === "shutDown" && "withinMs" in fault && made.withinMs > fault.withinMs) return "lower limits.stopMs";
  const namesRole = "groups" in fault ? fault.groups.flat().some(isRole) : "target" in fault && isRole(fault.target);
  if (made === undefined || !namesRole || nodes <= 1 || has.includes("isLeader")) return undefined;
  if (plan.isWritten) return "add isLeader, or name a node";
  return plan.meets?.includes("leaderChanged")
    ? "add isLeader, or run rolling-restart if the store has no leader"
    : "add isLeader";
}
