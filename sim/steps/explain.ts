/*
 * Collects what the report of a small scope shows: the events of each step, and a whole cluster under similar faults.
 */
import type { RunResult } from "../../scenarios/run.ts";
import type { StepPlan, StepTrace } from "../../scenarios/steps/step-plan.ts";
import { runPlan } from "../runner.ts";
import { runSteps } from "./run-steps.ts";
import { smallScopes } from "./scopes.ts";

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

export const clusterAttempts = 12;

/**
 * Runs clusters with the faults and requests of the plan. Their timing differs, so the failure may not occur there.
 *
 * @returns the first run in which clients see a violation; otherwise the first that breaks an invariant, if one does
 */
export function tryInCluster(plan: StepPlan): RunResult | undefined {
  let internal: RunResult | undefined;
  for (let attempt = 0; attempt < clusterAttempts; attempt++) {
    const result = runPlan(smallScopes[plan.scope].toCluster(plan, attempt));
    if (result.verdict !== "violated") continue;
    // A broken invariant ends a run before clients notice anything.
    const observed = runPlan(result.plan, { invariants: false });
    if (observed.verdict === "violated") return observed;
    internal ??= result;
  }
  return internal;
}
