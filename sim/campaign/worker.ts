/*
 * Executes one run on a worker thread. A task names the scenario and the seed, and a run whose checks hold returns
 * without its history, so that little data crosses between threads.
 */

import { UsageError } from "../../reports/exit-code.ts";
import type { CompiledScenario } from "../../reports/scenario-file/compile.ts";
import { planOfFile, verifiedPlanOfFile } from "../../reports/scenario-file/load.ts";
import { shellWord } from "../../reports/verdict.ts";
import { scenarioNamed } from "../../scenarios/index.ts";
import type { Plan } from "../../scenarios/plan.ts";
import type { RunResult } from "../../scenarios/run.ts";
import { verifyPlan } from "../replay.ts";
import { planOf, resultOfBoth, runPlan, worldOf } from "../runner.ts";

export interface RunMode {
  /** Run the plan twice side by side, and encode and decode every message. */
  readonly verify: boolean;
  /** Check the internal state of members as well. */
  readonly invariants: boolean;
}
export interface RunTask extends RunMode {
  readonly scenario: string;
  /** The file that defines the scenario; undefined for a built-in one. */
  readonly file?: CompiledScenario | undefined;
  readonly seed: number;
  /** Return the history even when all checks hold. */
  readonly keep: boolean;
}
/** A mistake in a scenario file is a value, because an error loses its class between threads. */
export type TaskOutcome = RunResult | { readonly usageError: string };

/**
 * @returns without history, clients and watches when all checks hold, unless `keep` was set
 * @throws an error that names the scenario and the seed
 */
export default function runTask(task: RunTask): TaskOutcome {
  try {
    const result = resultOfTask(task);
    if (task.keep || result.verdict !== "holds") return result;
    return { ...result, plan: { ...result.plan, clients: [], watches: [] }, history: [] };
  } catch (error) {
    if (error instanceof UsageError) return { usageError: error.message };
    throw new Error(`scenario ${task.scenario} with seed ${task.seed} cannot be run or checked`, { cause: error });
  }
}

function resultOfTask(task: RunTask): RunResult {
  const { scenario, file, seed, verify, invariants } = task;
  const result = runInMode(planOfTask(task), task);
  const flags = `${verify ? " --verify" : ""}${invariants ? "" : " --without-invariants"}`;
  if (flags === "" && file === undefined) return result;
  const source = file === undefined ? scenario : `--from ${shellWord(file.path)}`;
  return { ...result, repeat: `faultline sim ${source} --seed ${seed}${flags}` };
}

function planOfTask({ scenario: name, file, seed, verify }: RunTask): Plan {
  if (file !== undefined) return (verify ? verifiedPlanOfFile : planOfFile)(file, seed, planOf);
  const scenario = scenarioNamed(name);
  if (scenario === undefined) throw new Error(`no scenario is named ${name}`);
  return planOf(scenario, seed);
}

export function runInMode(plan: Plan, { verify, invariants }: RunMode): RunResult {
  if (!verify) return runPlan(plan, { invariants });
  const startedMs = performance.now();
  const verification = verifyPlan(plan, (same) => worldOf(same, { recodeEvery: 1, invariants }));
  return resultOfBoth(verification, { startedMs });
}
