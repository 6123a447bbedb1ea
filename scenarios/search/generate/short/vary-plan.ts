/*
 * Varies a plan for a guided search: the run repeats up to an interesting moment and then meets other faults. Only the
 * faults change. The new ones keep the assumptions under which the checks hold, so the result can be varied again.
 */

import { assert, type Random } from "../../../../core/index.ts";
import {
  type Fault,
  type FaultName,
  faultTable,
  isRepair,
  mayStopMember,
  type PlannedFault,
} from "../../../plan/faults/faults.ts";
import { at } from "../../../plan/faults/timeline.ts";
import type { Plan } from "../../../plan/plan.ts";
import { profiles } from "../../../plan/profile.ts";
import type { GenerationContext, Scenario } from "../../../plan/scenario.ts";
import { oneOf } from "../../../random-values.ts";
import { needsOperator } from "../../../run/session/operator.ts";
import { contextOfPlan } from "../generate-plan.ts";
import { electionMsOf } from "../sequence.ts";
import { isolation, powerLosses } from "../swarm.ts";
import { denseFaults } from "./dense-faults.ts";

/**
 * Returns a plan whose run is identical up to and including `atMs`. Its first new fault follows within a few round
 * trips. No fault can follow the safety phase, so a later `atMs` stands for two election timeouts before its end.
 *
 * @param scenario only `mixed-everything`: the faults of others depend on each other in ways that a plan does not show
 */
export function varyPlan(
  scenario: Scenario,
  plan: Plan,
  variation: { readonly atMs: number; readonly random: Random },
): Plan {
  assert(scenario.name === "mixed-everything", "only plans of mixed-everything can be varied");
  const { random } = variation;
  const context = contextOfPlan(plan, profiles.sim, random.fork(`variation/${random.nextUint32()}`));
  const lastMs = context.safetyMs - 1;
  const atMs = variation.atMs < lastMs ? Math.floor(variation.atMs) : Math.max(0, lastMs - 2 * electionMsOf(context));
  const kept = keptFaults(plan.faults, atMs);
  const fits = fitsAfter(kept, plan, context);
  const added = denseFaults(context, {
    fromMs: Math.min(lastMs, atMs + 1 + random.below(oneOf(random, [1, 1 + 3 * plan.link.maxDelayMs]))),
    classes: [oneOf(random, [isolation, powerLosses])],
    isAllowed: (planned) => planned.atMs > atMs && fits(planned),
  });
  const faults = [...kept, ...added].filter((planned) => planned.atMs <= lastMs).sort((a, b) => a.atMs - b.atMs);
  // An operator acts from the start of a run, so the new plan needs one exactly if the old plan does.
  if (needsOperator(plan) && !needsOperator({ ...plan, faults })) faults.push(at(lastMs).disarmAlarms());
  return { ...plan, faults };
}

/** A variation adds none of these, so the planned ones stay. A wiped or restored disk would need a quiet time before. */
const lasting: readonly FaultName[] = [
  "addMember",
  "removeMember",
  "promoteMember",
  "changeMembers",
  "damageLog",
  "damageRecord",
  "changeRelease",
  "enableDowngrade",
];

/** Keeps the past, the lasting faults, and the first repair of each kind, which ends what is broken at `atMs`. */
function keptFaults(faults: readonly PlannedFault[], atMs: number): readonly PlannedFault[] {
  const repaired = new Set<string>();
  return faults.filter(({ fault, atMs: faultMs }) => {
    if (faultMs <= atMs || lasting.includes(fault.fault)) return true;
    const text = JSON.stringify(fault);
    if (repaired.has(text)) return false;
    repaired.add(text);
    return isRepair(fault) && fault.fault !== "healAll" && fault.fault !== "healCore";
  });
}

function fitsAfter(kept: readonly PlannedFault[], plan: Plan, { config }: GenerationContext) {
  const has = (isMatch: (fault: Fault) => boolean): boolean => kept.some(({ fault }) => isMatch(fault));
  // See one-state-loss.ts.
  const mayStop = !has(({ fault }) => faultTable[fault].traits.kind === "lostDisk");
  // See visible-pauses.ts.
  const mayPause = !config.leaseReads || !has((fault) => fault.fault === "clockJump" && fault.byMs < 0);
  const hasOperator = needsOperator(plan);
  return (planned: PlannedFault): boolean =>
    (mayStop || !mayStopMember(planned.fault)) &&
    (mayPause || planned.fault.fault !== "pause") &&
    (hasOperator || !needsOperator({ members: [], faults: [planned] }));
}
