/*
 * A member that stops because this machine has no space left shows no bug. Without this rule, a search would report
 * the full disk of a CI runner as a new cause, and store it among the known ones.
 */
import type { CheckResult } from "../../../scenarios/check/verdict.ts";
import type { Ability } from "../../../scenarios/plan/abilities.ts";

/** With these, the plan itself can make a write fail for lack of space. */
const fillingAbilities: readonly Ability[] = ["fullDisk", "failingSync", "fileCalls", "failpoints"];
/** A member that cannot write violates these checks. A wrong answer stays a violation. */
const stoppedChecks = ["members-stay-up", "progress", "final-reads"];

/**
 * Turns the violations that a full disk of this machine explains into undecided checks.
 *
 * @param member one that logged a write which failed for lack of space
 * @param needs the abilities that the plan uses
 */
export function excuseFullDisk(
  checks: readonly CheckResult[],
  { member, needs }: { readonly member: string | undefined; readonly needs: ReadonlySet<Ability> },
): readonly CheckResult[] {
  if (member === undefined || fillingAbilities.some((ability) => needs.has(ability))) return checks;
  const reason = `${member} had no space left on this machine; free some space in TMPDIR, or set it to another directory`;
  return checks.map((check) =>
    check.verdict === "violated" && stoppedChecks.includes(check.name)
      ? { ...check, verdict: "unknown", detail: `${reason}; ${check.detail}` }
      : check,
  );
}
