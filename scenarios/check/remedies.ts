/*
 * Adds to the result of a check what a user can do about its violations.
 */
import type { CheckResult, Violation } from "./verdict.ts";

/** Empty if it has none. The terminal shows them apart from the text, which it may shorten. */
export const remediesOf = ({ limitRemedy, remedy }: Violation): string[] => [limitRemedy ?? [], remedy ?? []].flat();

/** The detail of the result ends with the remedies of its first violation. */
export function withRemedies(check: CheckResult, advised: (violation: Violation) => Violation): CheckResult {
  const violations = check.violations.map(advised);
  const [first, ...others] = violations;
  const isAffected = [first, check.violations[0]].some((it) => it !== undefined && remediesOf(it).length > 0);
  if (first === undefined || check.verdict !== "violated" || !isAffected) return { ...check, violations };
  const more = others.length > 0 ? ` (and ${others.length} more)` : "";
  return { ...check, violations, detail: [first.text + more, ...remediesOf(first)].join("; ") };
}
