/*
 * `faultline shrink` searches, within a time limit, for the smallest plan that still violates the same check by the
 * same rule. It writes the plan next to the run.
 */
import { statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { Progress, runVerb, wholeNumber } from "../../reports/command.ts";
import { exitCodes, UsageError } from "../../reports/exit-code.ts";
import { linesOfRun } from "../../reports/verdict.ts";
import type { Plan } from "../../scenarios/plan.ts";
import { serialisePlan } from "../../scenarios/plan-format.ts";
import { failureOf } from "../campaign/failure.ts";
import { runPlan } from "../runner.ts";
import { shrinkPlan, sizeOf } from "../shrink.ts";
import { readPlan } from "./plan-command.ts";

interface Flags {
  readonly budgetS: number;
  readonly json?: true;
}

export function run(argv: readonly string[]): Promise<number> {
  return runVerb("faultline shrink", argv, (program, setExit) => {
    program
      .description(
        "Searches for the smallest plan that still fails in the same way, and writes it to shrunk.json next to the given plan.",
      )
      .argument("<path>", "the directory of a failed run, or a plan file")
      .option("--budget-s <n>", "time limit, in seconds", wholeNumber({ min: 1, max: 86_400 }), 60)
      .option("--json", "print one JSON object")
      .action(async (path: string, flags: Flags) => setExit(await shrink(path, flags)));
  });
}

async function shrink(path: string, flags: Flags): Promise<number> {
  const plan = readPlan(path);
  const failure = failureOf(runPlan(plan));
  if (failure === undefined)
    throw new UsageError(`the plan in ${path} does not fail: shrinking needs a plan that violates a check`);
  const progress = new Progress();
  const endMs = performance.now() + flags.budgetS * 1_000;
  let tries = 0;
  const smallest = await shrinkPlan(plan, {
    fails: (candidate) => {
      tries += 1;
      return failureOf(runPlan(candidate)) === failure;
    },
    mayGoOn: () => performance.now() < endMs,
    onSmaller: (smaller) => progress.show(`${tries} tries, ${sizeOf(smaller)} of ${sizeOf(plan)} parts left`),
  });
  progress.clear();
  const file = join(statSync(path).isDirectory() ? path : dirname(path), "shrunk.json");
  writeFileSync(file, serialisePlan(smallest));
  const result = runPlan(smallest);
  if (flags.json) process.stdout.write(`${JSON.stringify(reportOf(plan, smallest, { file, failure, tries }))}\n`);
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
  plan: Plan,
  smallest: Plan,
  found: { readonly file: string; readonly failure: string; readonly tries: number },
): { readonly [field: string]: unknown } {
  return {
    scenario: plan.scenario,
    seed: plan.seed,
    failure: found.failure,
    tries: found.tries,
    partsBefore: sizeOf(plan),
    partsAfter: sizeOf(smallest),
    plan: found.file,
  };
}
