/*
 * Looks for a whole cluster that fails like the plan of a small scope, to show what clients would notice.
 */

import mixedEverything from "../../scenarios/catalog/mixed-everything.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import type { RunResult } from "../../scenarios/run.ts";
import { planOf, runPlan } from "../cluster/runner.ts";

/** The number of runs derived from the plan, and of seeds of `mixed-everything`. More seeds rarely find a failure. */
export const clusterAttempts = { similar: 12, random: 60 } as const;

export interface ClusterFailure {
  readonly result: RunResult;
  /** The run does not derive from the plan, so its failure may have another cause. */
  readonly isRandom: boolean;
}

/**
 * Runs clusters with the faults and requests of the plan, and then with random ones. A shrunk plan ends at the first
 * broken rule, and often lacks the further faults after which clients would notice the bug.
 *
 * @returns the first run in which clients see a violation; otherwise the first that breaks an invariant, if one does
 */
export function tryInCluster(similarPlan: (attempt: number) => Plan): ClusterFailure | undefined {
  const { similar, random } = clusterAttempts;
  let internal: ClusterFailure | undefined;
  for (let attempt = 0; attempt < similar + random; attempt++) {
    const isRandom = attempt >= similar;
    const result = runPlan(isRandom ? planOf(mixedEverything, attempt - similar + 1) : similarPlan(attempt));
    if (result.verdict !== "violated") continue;
    // A broken invariant ends a run before clients notice anything.
    const observed = runPlan(result.plan, { invariants: false });
    if (observed.verdict === "violated") return { result: observed, isRandom };
    internal ??= { result, isRandom };
  }
  return internal;
}
