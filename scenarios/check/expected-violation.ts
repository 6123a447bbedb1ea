/*
 * Runs that must violate a check. Such a scenario breaks an assumption, for example with clocks that drift too far, and
 * names the check that must fail (`meant`). This shows that the assumption is necessary and that the check detects the
 * violation.
 *
 * A single seed may produce no violation. So a run passes if all its other checks hold, and `missingViolations` looks
 * at many runs together.
 */
import { counted } from "../../core/text.ts";
import type { ExpectedViolation } from "../plan/plan.ts";
import type { CheckResult } from "./verdict.ts";

/** Returns the checks of a run, in which the expected violation counts as "holds". "unknown" stays unknown. */
export function withExpectedViolation(
  checks: readonly CheckResult[],
  meant: ExpectedViolation | undefined,
): readonly CheckResult[] {
  if (meant === undefined) return checks;
  return checks.map((check) => {
    if (check.name !== meant.violated || check.verdict === "unknown") return check;
    const wasSeen = check.verdict === "violated";
    const detail = wasSeen
      ? `violated, as this scenario expects: ${check.detail}`
      : `not violated with this seed; this scenario expects a violation in some seeds`;
    return { ...check, verdict: "holds", detail, meant: { wasSeen, withinSeeds: meant.withinSeeds } };
  });
}

interface CheckedRun {
  readonly scenario: string;
  readonly checks: readonly CheckResult[];
}

/**
 * Returns one sentence for each scenario that had enough runs to produce its expected violation and did not. Sorted by
 * name.
 */
export function missingViolations(runs: readonly CheckedRun[]): readonly string[] {
  const sums = new Map<string, { check: string; withinSeeds: number; runs: number; seen: number }>();
  for (const { scenario, checks } of runs) {
    for (const { name, meant } of checks) {
      if (meant === undefined) continue;
      const sum = sums.get(scenario) ?? { check: name, withinSeeds: meant.withinSeeds, runs: 0, seen: 0 };
      sum.runs += 1;
      if (meant.wasSeen) sum.seen += 1;
      sums.set(scenario, sum);
    }
  }
  return [...sums.entries()]
    .filter(([, sum]) => sum.seen === 0 && sum.runs >= sum.withinSeeds)
    .map(([scenario, { check, runs: count }]) => {
      return `${scenario} expects that ${check} is violated, but none of ${counted(count, "run")} did so: either its faults no longer break the assumption, or the check no longer detects it`;
    })
    .sort((a, b) => (a < b ? -1 : 1));
}
