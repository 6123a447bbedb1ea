/*
 * Runs that must violate a check. Such a scenario breaks an assumption, for example with clocks that drift too far, and
 * names the check that must fail (`meant`). This shows that the assumption is necessary and that the check detects the
 * violation.
 *
 * The check and its run stay violated. The expectation only decides whether the command passes. A single seed may produce
 * no violation, so `missingViolations` looks at many runs together.
 */

import { counted } from "../../core/text.ts";
import type { ExpectedViolation } from "../plan/plan.ts";
import { type CheckResult, isExpected, type Verdicts, verdictForCommand } from "./verdict.ts";

/** Marks the check that must fail, unless it is unknown. */
export function withExpectedViolation(
  checks: readonly CheckResult[],
  meant: ExpectedViolation | undefined,
): readonly CheckResult[] {
  if (meant === undefined) return checks;
  return checks.map((check) => {
    if (check.name !== meant.violated || check.verdict === "unknown") return check;
    return { ...check, meant: { wasSeen: check.verdict === "violated", withinSeeds: meant.withinSeeds } };
  });
}

export { isExpected, verdictForCommand };

/** Whether the run holds, or has only the violation that its scenario expects. */
export const passes = (run: Verdicts): boolean => verdictForCommand(run) === "holds";

/** Whether the run has its expected violation, and all its other checks hold. */
export const failsAsExpected = (run: Verdicts): boolean => run.verdict === "violated" && passes(run);

/** Reports explain the first violated check, so an expected violation must not precede another. */
export const withExpectedLast = (checks: readonly CheckResult[]): readonly CheckResult[] =>
  checks.some((check) => check.verdict === "violated" && !isExpected(check))
    ? checks.toSorted((a, b) => Number(isExpected(a)) - Number(isExpected(b)))
    : checks;

/** One sentence for the report of a run. Undefined if its scenario expects no violation. */
export function expectationText({ checks }: Pick<Verdicts, "checks">): string | undefined {
  const check = checks.find(({ meant }) => meant !== undefined);
  if (check === undefined) return undefined;
  return isExpected(check)
    ? `this scenario violates ${check.name} on purpose, so that does not fail the command`
    : `this scenario violates ${check.name} on purpose with some seeds, but not with this one`;
}

const expectedPrefix = "violated, as this scenario expects: ";

/** The released form of a check in the output of `--json`: its verdict says whether it has passed. */
export const asPassed = (check: CheckResult): CheckResult =>
  isExpected(check) ? { ...check, verdict: "holds", detail: expectedPrefix + check.detail } : check;

/** Undoes {@link asPassed}, for the files of earlier releases. */
export const asViolated = (check: CheckResult): CheckResult =>
  isExpected(check) ? { ...check, verdict: "violated", detail: check.detail.replace(expectedPrefix, "") } : check;

interface CheckedRun {
  readonly scenario: string;
  readonly checks: readonly CheckResult[];
}

/**
 * Returns one sentence for each scenario that had enough runs to produce its expected violation and did not. Sorted by
 * name.
 */
export function missingViolations(runs: readonly CheckedRun[]): readonly string[] {
  const expecting = runs.flatMap(({ scenario, checks }) =>
    checks.flatMap(({ name, meant }) => (meant === undefined ? [] : { scenario, check: name, ...meant })),
  );
  return [...Map.groupBy(expecting, ({ scenario }) => scenario).values()]
    .filter((all) => all.length >= all[0].withinSeeds && !all.some(({ wasSeen }) => wasSeen))
    .map((all) => {
      const [{ scenario, check }] = all;
      return `${scenario} expects that ${check} is violated, but none of ${counted(all.length, "run")} did so: either its faults no longer break the assumption, or the check no longer detects it`;
    })
    .sort((a, b) => (a < b ? -1 : 1));
}
