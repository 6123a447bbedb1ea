/*
 * Collects what the report of a small scope shows: the events of each step, and a whole cluster that fails too.
 */

import mixedEverything from "../../scenarios/catalog/mixed-everything.ts";
import type { StepPlan, StepTrace } from "../../scenarios/plan/step-plan.ts";
import type { RunResult } from "../../scenarios/run.ts";
import { planOf, runPlan } from "../cluster/runner.ts";
import { runSteps } from "../steps/run-steps.ts";
import { smallScopes } from "../scopes.ts";

export function traceOf(plan: StepPlan): StepTrace {
  const parts: { title: string; events: string[] }[] = [{ title: "start", events: [] }];
  const { broken } = runSteps(smallScopes[plan.scope], plan, {
    trace: (line) => parts.at(-1)?.events.push(line),
    onStep: (number) => {
      const title = number === undefined ? "final checks" : `${number}. ${JSON.stringify(plan.steps[number - 1])}`;
      parts.push({ title, events: [] });
    },
  });
  return { parts, ...(broken === undefined ? {} : { broken }) };
}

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
export function tryInCluster(plan: StepPlan): ClusterFailure | undefined {
  const { similar, random } = clusterAttempts;
  let internal: ClusterFailure | undefined;
  for (let attempt = 0; attempt < similar + random; attempt++) {
    const isRandom = attempt >= similar;
    const result = runPlan(
      isRandom ? planOf(mixedEverything, attempt - similar + 1) : smallScopes[plan.scope].toCluster(plan, attempt),
    );
    if (result.verdict !== "violated") continue;
    // A broken invariant ends a run before clients notice anything.
    const observed = runPlan(result.plan, { invariants: false });
    if (observed.verdict === "violated") return { result: observed, isRandom };
    internal ??= { result, isRandom };
  }
  return internal;
}
