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
  if (first === undefined || check.verdict !== "violated" || remediesOf(first).length === 0)
    return { ...check, violations };
  const more = others.length > 0 ? ` (and ${others.length} more)` : "";
  return { ...check, violations, detail: [first.text + more, ...remediesOf(first)].join("; ") };
}
