/*
 * Gives the results of earlier releases the fields that they had only as words. Readers of files call it, so that no
 * other code looks into a sentence.
 */
import type { Violation } from "./check/verdict.ts";
import type { RunResult, StoryStep } from "./run.ts";

export function upgradedRun<Run extends Pick<RunResult, "checks" | "story" | "lastStep">>(run: Run): Run {
  const { checks, story, lastStep } = run;
  return {
    ...run,
    checks: checks.map((check) => ({ ...check, violations: check.violations.map(upgradedViolation) })),
    ...(story && { story: story.map(upgradedStep) }),
    ...(lastStep && { lastStep: upgradedStep(lastStep) }),
  };
}

/** The text of these rules of the simulator was the member's own message, then its values. */
const rulesWithMessage = ["assertion", "exception", "member-stopped", "member-refused-to-start"];

function upgradedViolation(violation: Violation): Violation {
  const { rule, text, watches } = violation;
  if (rulesWithMessage.includes(rule)) return { message: text.replace(/[\n(].*/s, ""), ...violation };
  const digits = watches.length === 0 ? undefined : /(?:^|(?:received|missed) .*?)revision (\d+)/.exec(text)?.[1];
  return digits === undefined ? violation : { revision: Number(digits), ...violation };
}

function upgradedStep(step: StoryStep): StoryStep {
  const actor = step.kind === "member" || step.kind === "event" ? /^[^\s:]+/.exec(step.text)?.[0] : undefined;
  return actor === undefined ? step : { actor, ...step };
}
