/*
 * Applies what the trial has learned about a store to its later runs, so that most files need no `limits`. A limit that
 * the file states always wins.
 */

import type { Baseline } from "../../../plan/plan.ts";
import { detourGap } from "../../../run/checks/majority.ts";
import { doubtOf, type Untested } from "../../../verdict/untested.ts";
import type { StoreFacts } from "../facts.ts";

/** Returns the facts for all runs after the trial. */
export function withBaseline<Facts extends StoreFacts>(store: Facts, baseline: Baseline = {}): Facts {
  const {
    startMs,
    callMs,
    doesNotRepeat: _ofWorld,
    doesWithout: _ofMachines,
    largeBudgets: _ofBudgets,
    ...learned
  } = baseline;
  const limits = { ...(startMs && { startMs }), ...(callMs && { callMs }) };
  return { ...store, limits: { ...limits, ...store.limits }, ...learned };
}

/** Doubles the time, and rounds it up to seconds. A later start loads more data, and later calls run concurrently. */
export const limitFor = (measuredMs: number): number => Math.min(600_000, Math.ceil(measuredMs / 500) * 1_000);

/** The entries that list the part `failover` of the check `majority` as not tested. */
export const failoverGaps: { readonly [Why in NonNullable<Baseline["withoutFailover"]>]: Untested } = {
  detours: detourGap,
  nonVoters: { ...detourGap, reason: "in the baseline run, only some majorities took writes" },
};

export const doubtOfVoters = doubtOf(
  "only some majorities take writes, even without faults",
  "a node that should vote may be stuck; put the nodes that do not vote into a group of their own, or add isReady if they vote later",
);

/** Lists exact replay as not tested. */
export const repetitionGap: Untested = {
  kind: "check",
  name: "repeatable",
  reason: "two runs without faults differed, so a replay may miss a failure; --verify shows the first difference",
  isLasting: true,
};
