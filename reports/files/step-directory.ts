/*
 * Reads and writes the directory of a run of a small scope. It has explanation.json instead of a history.
 */

import { existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { AnyPlan } from "../../scenarios/plan/any-plan.ts";
import { serialisePlan } from "../../scenarios/plan/plan-format.ts";
import type { StepPlan } from "../../scenarios/plan/step-plan.ts";
import type { RunResult, RunSummary } from "../../scenarios/run.ts";
import { junitOf } from "../page/junit.ts";
import { type StepExplanation, stepPageOf } from "../page/step-page.ts";
import { explanationFieldsOf, readJson, resultFiles } from "./run-directory.ts";

/** Writes the plan, and deletes the results of an earlier run. */
export function createStepDirectory(path: string, plan: StepPlan): void {
  for (const name of ["cluster", "explanation.json", ...resultFiles]) {
    rmSync(join(path, name), { recursive: true, force: true });
  }
  mkdirSync(path, { recursive: true });
  writeFileSync(join(path, "plan.json"), serialisePlan(plan));
}

export function writeStepVerdict(path: string, run: RunSummary, explanation: StepExplanation): void {
  writeFileSync(join(path, "verdict.json"), `${JSON.stringify(run, undefined, 2)}\n`);
  writeFileSync(join(path, "explanation.json"), `${JSON.stringify(explanation, undefined, 2)}\n`);
  writeFileSync(join(path, "report.html"), stepPageOf(run, explanation));
  writeFileSync(join(path, "junit.xml"), junitOf([run]));
}

export const isStepDirectory = (path: string): boolean => existsSync(join(path, "explanation.json"));

/** Writes the page and the JUnit file again. @throws UsageError when a file is missing or is not JSON */
export function rewriteStepReport(path: string, shrunk: RunResult<AnyPlan> | undefined): RunSummary {
  const run = { ...readJson<RunSummary>(join(path, "verdict.json")), ...(shrunk && explanationFieldsOf(shrunk)) };
  writeStepVerdict(path, run, readJson<StepExplanation>(join(path, "explanation.json")));
  return run;
}
