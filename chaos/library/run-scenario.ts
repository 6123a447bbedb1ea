/*
 * Runs a scenario for a test. A simulation runs in this process, because a property test needs hundreds of them.
 */

import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { readRun } from "../../reports/files/read-run.ts";
import { shortHashOf } from "../../reports/files/run-path.ts";
import { defaultOut } from "../../reports/host/paths.ts";
import { printMasked } from "../../reports/host/secrets.ts";
import { passes } from "../../scenarios/check/expected-violation.ts";
import { isRepair } from "../../scenarios/plan/faults/faults.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import { toStored } from "../../scenarios/plan/plan-format.ts";
import type { Scenario } from "../../scenarios/plan/scenario.ts";
import { isMemberFault } from "../../scenarios/targets/client/faults.ts";
import { testedTooLittle } from "../../scenarios/verdict/command-verdict.ts";
import type { RunResult } from "../../scenarios/verdict/run-result.ts";
import { faultsCheck, verdictOfRun } from "../../scenarios/verdict/run-verdict.ts";
import { runPlan } from "../../sim/scopes/cluster/runner.ts";
import { isGenerated, markShrunk } from "../../sim/targets/client/properties/generated.ts";
import { runKeepingCommand, runPlanCommand } from "./plan-command.ts";
import { plansOf, requireOptions } from "./plans.ts";
import type { SimulatedStore } from "./simulated-store.ts";
import type { RunScenarioOptions, ScenarioRun } from "./types.ts";

/** See the export of this name in sim.ts. */
export async function runScenario(scenario: Scenario | string, options: RunScenarioOptions): Promise<ScenarioRun[]> {
  const runs: ScenarioRun[] = [];
  requireOptions(options);
  const store = await storeOf(options);
  for (const plan of store?.failedBaseline ? [store.failedBaseline] : plansOf(scenario, options, store)) {
    // A simulation blocks the thread, and a test runner needs it for its time limits.
    await setImmediate();
    options.signal?.throwIfAborted();
    const run = await (options.world === "real" ? drilled(plan, options) : simulated(plan, options, store));
    runs.push(
      isGenerated(options.faults)
        ? withoutNeedOfFaults(store ? withoutNeedOfEvidence(withOmitted(run, options, store)) : run)
        : run,
    );
    if (run.failure !== undefined) break;
  }
  const warnings = runs.flatMap(({ untested }) => untested.filter(({ isWarning }) => isWarning));
  for (const line of new Set(warnings.map(({ name, reason }) => `faultline: warning: ${name}: ${reason}`)))
    printMasked(line);
  return runs;
}

type Run = Omit<RunResult, "plan">;

const hasFailed = (run: Run): boolean => !passes(run) && !testedTooLittle(run);

async function storeOf({
  world,
  target,
  guest,
  faults,
  out = defaultOut,
}: RunScenarioOptions): Promise<SimulatedStore | undefined> {
  if (world === "real" || target === undefined) return undefined;
  const { simulatedStoreOf } = await import("./simulated-store.ts");
  return simulatedStoreOf(target, { kind: guest, out, isLight: isGenerated(faults) });
}

async function simulated(
  plan: Plan,
  { out = defaultOut, faults, signal }: RunScenarioOptions,
  store: SimulatedStore | undefined,
): Promise<ScenarioRun> {
  const run = store === undefined ? runPlan(plan) : await store.run(plan);
  if (!hasFailed(run)) return resultOf(run, undefined);
  // A plan that the user has written is reported as it is.
  const isRandom = isGenerated(faults) || plan.scenario === store?.searched.name || plan === store?.failedBaseline;
  const shrinks = isRandom && run.verdict === "violated";
  // The attempts of property tests can share their scenario and their seed, and fast-check may print any of them.
  const folder = isGenerated(faults) ? join(out, `attempt-${shortHashOf(JSON.stringify(toStored(plan)))}`) : out;
  const { explainFailure } = await import("./explain-failure.ts");
  const kept = await explainFailure({ ...run, plan }, { out: folder, shrinks, pool: store?.pool, signal });
  if (shrinks && isGenerated(faults)) markShrunk(faults);
  return resultOf(run, kept);
}

async function drilled(
  plan: Plan,
  { target = "faultline", out = defaultOut, signal }: RunScenarioOptions,
): Promise<ScenarioRun> {
  const words = ["drill", "--target", target, "--out", out];
  // A plan file must have all its faults, whereas a built-in scenario may adapt to the machine.
  const kept = await (plan.isWritten
    ? runPlanCommand([...words, "--plan"], plan, signal)
    : runKeepingCommand([...words, plan.scenario, "--seed", `${plan.seed}`], signal));
  return resultOf(readRun(kept.directory).run, kept);
}

/** @param kept what a command has printed about the run, and where it has kept it */
export function resultOf(
  run: Run,
  kept: { readonly directory: string | undefined; readonly printed: string } | undefined,
): ScenarioRun {
  const { scenario, seed, world, verdict, checks, history, untested = [], digest } = run;
  const report = kept?.directory && join(kept.directory, "report.html");
  return {
    scenario,
    seed,
    world,
    verdict,
    checks,
    history,
    untested,
    digest,
    report,
    failure: hasFailed(run) ? kept?.printed : undefined,
  };
}

/** A generated plan whose faults all miss is no counterexample, just as the empty plan is none. `untested` lists them. */
function withoutNeedOfFaults(run: ScenarioRun): ScenarioRun {
  const checks = run.checks.filter(({ name, lacksEvidence }) => name !== faultsCheck || !lacksEvidence);
  return { ...run, ...verdictOfRun({ checks, history: [] }), untested: run.untested };
}

/**
 * Nor is a plan whose crash precedes all writes, and shrinking leads to such plans. The run without faults has shown that
 * the calls of the store give evidence.
 */
function withoutNeedOfEvidence(run: ScenarioRun): ScenarioRun {
  const lacking = run.checks.filter(({ name, lacksEvidence }) => lacksEvidence && name !== faultsCheck);
  const gaps = lacking.map(({ name, detail }) => ({ kind: "check", name, reason: detail }) as const);
  return {
    ...run,
    checks: run.checks.filter((check) => !lacking.includes(check)),
    untested: [...run.untested, ...gaps],
  };
}

/** Lists the generated faults that the plan lacks. */
function withOmitted(run: ScenarioRun, { faults = [] }: RunScenarioOptions, store: SimulatedStore): ScenarioRun {
  const reasons = new Map<string, string>();
  for (const { fault } of faults) {
    if (!isMemberFault(fault) || isRepair(fault) || store.allowed(fault) !== undefined) continue;
    const reason = store.admitsWithLeader(fault)
      ? "it waits for the election of a leader; add isLeader to the store file"
      : "it needs etcd or several nodes, or the store file excludes it; leave it out of the kinds of faultPlan";
    reasons.set(fault.fault, reason);
  }
  const omitted = Array.from(reasons, ([name, reason]) => ({ kind: "fault", name, reason, isWarning: true }) as const);
  return { ...run, untested: [...run.untested, ...omitted] };
}
