/*
 * A member that stops because this machine has no space left shows no bug. Without this rule, a search would report
 * the full disk of a CI runner as a new cause, and store it among the known ones.
 */

import type { CheckResult } from "../../../scenarios/check/verdict.ts";
import { findsHangs } from "../../../scenarios/check/verdict.ts";
import type { Ability } from "../../../scenarios/plan/faults/abilities.ts";

/** With these, the plan itself can make a write fail for lack of space. */
const fillingAbilities: readonly Ability[] = ["fullDisk", "fileCalls"];
/** A member that cannot write violates these checks. A wrong answer stays, as does the crash of another member. */
const showsStop = (check: CheckResult): boolean => check.name === "members-stay-up" || findsHangs(check);

/**
 * Turns the violations that a full disk of this machine explains into undecided checks.
 *
 * @param members those that logged a write which failed for lack of space
 * @param needs the abilities that the plan uses
 */
export function excuseFullDisk(
  checks: readonly CheckResult[],
  { members, needs }: { readonly members: readonly string[]; readonly needs: ReadonlySet<Ability> },
): readonly CheckResult[] {
  if (members.length === 0 || fillingAbilities.some((ability) => needs.has(ability))) return checks;
  const reason = `${members.join(", ")} had no space left on this machine; free some space in TMPDIR, or set it to another directory`;
  return checks.map((check) => {
    if (check.verdict !== "violated" || !showsStop(check)) return check;
    const crashes = check.violations.filter(
      ({ member = "", endedAtMs }) => endedAtMs !== undefined && !members.includes(member),
    );
    if (crashes[0] !== undefined) return { ...check, detail: crashes[0].text, violations: crashes };
    return { ...check, verdict: "unknown", detail: `${reason}; ${check.detail}` };
  });
}
