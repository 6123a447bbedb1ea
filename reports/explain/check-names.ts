/*
 * The names under which people read the checks of a test folder, and so of `faultline crash` and `faultline test`. Such a
 * test has processes, and no members. JSON, JUnit and failure signatures keep the released names.
 */

import type { CheckResult } from "../../scenarios/check/verdict.ts";
import { exceptions } from "../../scenarios/run/checks/exceptions.ts";
import { stayUpCheck } from "../../scenarios/run/process-ends.ts";
import { folderScenario } from "../../scenarios/targets/folder/search/plans.ts";

/** By their released names. */
export const checksOfFolders: ReadonlyMap<string, { readonly name: string; readonly meaning: string }> = new Map([
  [stayUpCheck, { name: "no-process-crash", meaning: "No process crashes, for example with SIGSEGV." }],
  [
    exceptions.name,
    { name: "no-runtime-error", meaning: "No process logs a runtime error, such as a TypeError, and then goes on." },
  ],
]);

/** A history from a file has no scenario. */
export interface OfScenario {
  readonly scenario?: string;
}

/** Takes the name of a check, or that of a rule which is named after its check. */
export const shownCheckName = (name: string, { scenario }: OfScenario): string =>
  (scenario === folderScenario ? checksOfFolders.get(name)?.name : undefined) ?? name;

/** The checks of a run, with the names that a report shows. */
export const shownChecksOf = (run: OfScenario & { readonly checks: readonly CheckResult[] }): CheckResult[] =>
  run.checks.map((check) => ({
    ...check,
    name: shownCheckName(check.name, run),
    violations: check.violations.map((it) => ({ ...it, rule: shownCheckName(it.rule, run) })),
  }));
