/*
 * Runs and shrinks a plan of any scope.
 */
import { setImmediate } from "node:timers/promises";
import { type AnyPlan, isStepPlan } from "../../scenarios/plan/any-plan.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import type { RunResult } from "../../scenarios/run.ts";
import { verifyPlan } from "../cluster/replay.ts";
import { checkHistory, type EndedRun, endedRunOf, resultOfBoth, worldOf } from "../cluster/runner.ts";
import { shrinkPlan, shrinkSteps } from "../cluster/shrink.ts";
import type { World } from "../cluster/world.ts";
import { runSteps } from "../steps/run-steps.ts";
import { smallScopes } from "../scopes.ts";
import { stepResultOf } from "../steps/step-scope.ts";

export interface RunMode {
  /** Run the plan twice and compare the runs. A cluster also encodes and decodes every message. */
  readonly verify: boolean;
  /** Check the internal state of members as well. Small scopes always do. */
  readonly invariants: boolean;
}
export const defaultMode: RunMode = { verify: false, invariants: true };

export function runAnyPlan(plan: AnyPlan, mode = defaultMode): RunResult<AnyPlan> {
  if (!isStepPlan(plan)) return checkHistory(simulateCluster(plan, mode));
  return stepResultOf(() => runSteps(smallScopes[plan.scope], plan), mode.verify);
}

/** @param onWorld receives each world before it runs */
export function simulateCluster(
  plan: Plan,
  { verify, invariants }: RunMode,
  onWorld?: (world: World) => void,
): EndedRun {
  const startedMs = performance.now();
  const newWorld = (): World => {
    const world = worldOf(plan, verify ? { recodeEvery: 1, invariants } : { invariants });
    onWorld?.(world);
    return world;
  };
  if (verify) return { result: resultOfBoth(verifyPlan(plan, newWorld), { startedMs }), needsChecks: false };
  const world = newWorld();
  world.run();
  return endedRunOf(world, { startedMs });
}

/** The first violated check and its rule, for example `linearizable: real-time`; undefined when none is violated. */
export function failureOf(result: Pick<RunResult, "checks">): string | undefined {
  const check = result.checks.find(({ verdict }) => verdict === "violated");
  return check === undefined ? undefined : `${check.name}: ${check.violations[0]?.rule ?? "violated"}`;
}

export interface FailureShrinking {
  readonly mode?: RunMode;
  /** False ends the search. */
  readonly mayGoOn: () => boolean;
  readonly onSmaller?: (plan: AnyPlan) => void;
}

interface Shrunk<Kind> {
  readonly plan: Kind;
  /** Number of runs that the search took. */
  readonly tries: number;
}

/** Returns the smallest plan found that violates the same check by the same rule. */
export function shrinkFailure<Kind extends AnyPlan>(
  failed: RunResult<Kind>,
  how: FailureShrinking,
): Promise<Shrunk<Kind>>;
export async function shrinkFailure(
  failed: RunResult<AnyPlan>,
  { mode, ...search }: FailureShrinking,
): Promise<Shrunk<AnyPlan>> {
  let tries = 0;
  const fails = async (candidate: AnyPlan): Promise<boolean> => {
    // Lets the process handle signals.
    await setImmediate();
    tries += 1;
    const result = runAnyPlan(candidate, mode);
    // A correct cluster also fails a few writes right after healing, so half of the failed writes must stay.
    return failureOf(result) === failureOf(failed) && 2 * stalledWritesOf(result) >= stalledWritesOf(failed);
  };
  const options = { ...search, fails };
  const plan = isStepPlan(failed.plan)
    ? await shrinkSteps(failed.plan, options)
    : await shrinkPlan(failed.plan, options);
  return { plan, tries };
}

/** Counts the writes attempted after healing if `progress` is the first violated check; otherwise 0. */
function stalledWritesOf({ checks }: RunResult<AnyPlan>): number {
  const first = checks.find(({ verdict }) => verdict === "violated");
  return first?.name === "progress" ? first.judged : 0;
}
