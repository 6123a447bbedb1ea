/*
 * Gives the run of a small scope the form of a cluster's result, so that campaigns and reports treat both alike.
 */
import { type CheckResult, worstVerdict } from "../../scenarios/check/verdict.ts";
import type { StepPlan } from "../../scenarios/plan/step-plan.ts";
import type { RunResult } from "../../scenarios/run.ts";
import { runSteps, type StepRun } from "./run-steps.ts";
import { smallScopes } from "../scopes.ts";

/** @param verify also replays the plan, and compares both runs */
export function stepResultOf(run: () => StepRun, verify: boolean): RunResult<StepPlan> {
  const startedMs = performance.now();
  const first = run();
  const { plan, events, digest, limit, lossUndone, broken } = first;
  const checks = [checkOf("rules", events, broken, "no rule was broken")];
  if (verify) checks.push(checkOf("repeatable", events, differenceOf(first), "two runs of the plan agree"));
  return {
    scope: plan.scope,
    scenario: plan.scope,
    seed: plan.seed,
    world: "sim",
    target: "faultline",
    plan,
    history: [],
    checks,
    verdict: worstVerdict(checks.map(({ verdict }) => verdict)),
    digest: digest.toString(16).padStart(8, "0"),
    events,
    wallMs: Math.round(performance.now() - startedMs),
    operations: plan.steps.length,
    ...(limit === undefined ? {} : { limit }),
    ...(lossUndone ? { lossUndone } : {}),
  };
}

function checkOf(name: string, judged: number, broken: StepRun["broken"], success: string): CheckResult {
  if (broken === undefined) return { name, judged, verdict: "holds", detail: success, violations: [] };
  return {
    name,
    judged,
    verdict: "violated",
    detail: broken.text,
    violations: [{ ...broken, calls: [], watches: [] }],
  };
}

function differenceOf(first: StepRun): StepRun["broken"] {
  const [one, other] = [first, runSteps(smallScopes[first.plan.scope], first.plan)].map(
    ({ events, digest, broken }) => `${events} events, digest ${digest.toString(16)}, ${broken?.rule ?? "holds"}`,
  );
  return one === other ? undefined : { rule: "runs-differ", text: `two runs of the plan differ: ${one}; ${other}` };
}
