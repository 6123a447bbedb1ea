/*
 * Gives the results of earlier releases the fields that they had only as words. Readers of files call it, so that no
 * other code looks into a sentence.
 */

import { asViolated, isExpected } from "../check/expected-violation.ts";
import type { CheckResult, Violation } from "../check/verdict.ts";
import type { RunSummary, StoryStep } from "./run-result.ts";
import { type Skipped, type Untested, untestedChecks } from "./untested.ts";

export function upgradedRun<Run extends Pick<RunSummary, "checks" | "story" | "lastStep" | "untested" | "skipped">>(
  run: Run,
): Run {
  const { story, lastStep, untested, skipped = [] } = run;
  const checks = untested === undefined ? run.checks.map(upgradedCheck) : run.checks;
  return {
    ...run,
    checks: checks.map((check) => ({ ...asViolated(check), violations: check.violations.map(upgradedViolation) })),
    ...(checks.some(isExpected) && { verdict: "violated" }),
    untested: untested ?? [...untestedChecks(checks), ...skipped.map(upgradedSkip)],
    ...(story && { story: story.map(upgradedStep) }),
    ...(lastStep && { lastStep: upgradedStep(lastStep) }),
  };
}

function upgradedCheck(check: CheckResult): CheckResult {
  const { name, verdict, detail, judged } = check;
  if (verdict !== "unknown") return check;
  if (detail.startsWith("there is no verified order")) return { ...check, needs: "linearizable" };
  if (detail.startsWith("the run ended early, because its members crashed"))
    return { ...check, needs: "members-stay-up" };
  return judged === 0 || name === "situations" ? { ...check, lacksEvidence: true } : check;
}

function upgradedSkip({ text, count }: Skipped): Untested {
  const [name = "", ...reason] = text.split(": ");
  return { kind: name === "flag" || name === "setting" ? name : "fault", name, reason: reason.join(": "), count };
}

/** The text of these rules of the simulator was the member's own message, then its values. */
const rulesWithMessage = ["assertion", "exception", "member-stopped", "member-refused-to-start"];

function upgradedViolation(violation: Violation): Violation {
  const { rule, text, watches, trigger, identity = "" } = violation;
  if (trigger !== undefined) return { complaint: identity.slice(0, -`, ${trigger}`.length), ...violation };
  if (rulesWithMessage.includes(rule)) return { message: text.replace(/[\n(].*/s, ""), ...violation };
  const digits = watches.length === 0 ? undefined : /(?:^|(?:received|missed) .*?)revision (\d+)/.exec(text)?.[1];
  return digits === undefined ? violation : { revision: Number(digits), ...violation };
}

function upgradedStep(step: StoryStep): StoryStep {
  const actor = step.kind === "member" || step.kind === "event" ? /^[^\s:]+/.exec(step.text)?.[0] : undefined;
  return actor === undefined ? step : { actor, ...step };
}
