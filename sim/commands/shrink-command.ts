/*
 * `faultline shrink` looks, within a time limit, for the smallest plan that still violates the same check by the
 * same rule. It writes the plan next to the run.
 */

import { statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { Progress, runVerb, wholeNumber } from "../../reports/cli/command.ts";
import { exitCodes, UsageError } from "../../reports/exit-code.ts";
import { linesOfRun } from "../../reports/explain/verdict.ts";
import { causeOf } from "../../scenarios/check/verdict.ts";
import type { AnyPlan } from "../../scenarios/plan/any-plan.ts";
import { serialisePlan } from "../../scenarios/plan/plan-format.ts";
import type { RunResult } from "../../scenarios/run.ts";
import { readPlan } from "../campaign/read-plan.ts";
import { shrinkFailure } from "../campaign/shrink-failure.ts";
import { scopeOf } from "../scopes.ts";

interface Flags {
  readonly budgetS: number;
  readonly json?: true;
}

export function run(argv: readonly string[]): Promise<number> {
  return runVerb("faultline shrink", argv, (program, setExit) => {
    program
      .description(
        "Looks for the smallest plan that still fails in the same way, and writes it to shrunk.json next to the given plan.",
      )
      .argument("<path>", "the directory of a failed run, or a plan file")
      .option("--budget-s <n>", "time limit, in seconds", wholeNumber({ min: 1, max: 86_400 }), 60)
      .option("--json", "print one JSON object")
      .action(async (path: string, flags: Flags) => setExit(await shrink(path, flags)));
  });
}

async function shrink(path: string, flags: Flags): Promise<number> {
  const plan = readPlan(path);
  const { run, sizeOf } = scopeOf(plan);
  const failed = run(plan);
  const failure = causeOf(failed);
  if (failure === undefined)
    throw new UsageError(`the plan in ${path} does not fail: shrinking needs a plan that violates a check`);
  const progress = new Progress();
  const endMs = performance.now() + flags.budgetS * 1_000;
  const { plan: smallest, tries } = await shrinkFailure(failed, {
    mayGoOn: () => performance.now() < endMs,
    onSmaller: (smaller) => progress.show(`${sizeOf(smaller)} of ${sizeOf(plan)} parts left`),
  });
  progress.clear();
  const file = join(statSync(path).isDirectory() ? path : dirname(path), "shrunk.json");
  writeFileSync(file, serialisePlan(smallest));
  const result = run(smallest);
  if (flags.json) process.stdout.write(`${JSON.stringify(reportOf(failed, smallest, { file, failure, tries }))}\n`);
  process.stderr.write(
    `${[
      `${sizeOf(plan)} parts before, ${sizeOf(smallest)} after ${tries} tries; still ${failure}`,
      ...linesOfRun(result, undefined).filter((line) => !line.startsWith("  repeat")),
      `  plan     ${file}`,
      `  repeat   faultline replay ${file}`,
    ].join("\n")}\n`,
  );
  return exitCodes.passed;
}

function reportOf(
  { scenario, seed, plan }: RunResult<AnyPlan>,
  smallest: AnyPlan,
  found: { readonly file: string; readonly failure: string; readonly tries: number },
): { readonly [field: string]: unknown } {
  const { sizeOf } = scopeOf(plan);
  return {
    scenario,
    seed,
    failure: found.failure,
    tries: found.tries,
    partsBefore: sizeOf(plan),
    partsAfter: sizeOf(smallest),
    plan: found.file,
  };
}
