/*
 * The matcher `toHold` for vitest and Jest. It imports neither, so "faultline/check" also loads without them.
 */

import { expectationText } from "../../../scenarios/check/expected-violation.ts";
import { type CheckResult, type VerdictWord, worstVerdict } from "../../../scenarios/check/verdict.ts";
import { type JudgedRun, judge } from "../../../scenarios/findings/judgement.ts";
import { verdictOfRun } from "../../../scenarios/findings/run-verdict.ts";
import { isRecord } from "../../../scenarios/shape.ts";
import { masked } from "../../secrets.ts";
import { checkHistory, isHistory, linesOfCheck } from "./check-history.ts";

declare global {
  // vitest's assertions extend this global interface.
  namespace Chai {
    interface Assertion {
      /** Asserts that all checks hold. Needs `expect.extend({ toHold })`. */
      toHold(): void;
    }
  }
  // The declarations of @types/jest.
  namespace jest {
    interface Matchers<R> {
      /** Asserts that all checks hold. Needs `expect.extend({ toHold })`. */
      toHold(): R;
    }
  }
}

/**
 * After `expect.extend({ toHold })`, `expect(value).toHold()` asserts that all checks hold, and `.not.toHold()` that one
 * is violated. The verdict "unknown" fails both. As on the command line, a run of `runScenario` passes with the
 * violation that its scenario expects.
 *
 * @param received a history, a list of events, the result of `checkHistory`, or one or more runs of `simulate` or `runScenario`
 */
export function toHold(
  this: { readonly isNot?: boolean },
  received: unknown,
): { pass: boolean; message: () => string } {
  const { verdict, reasons } = judgementOf(received);
  const expected = this.isNot ? "a violation" : "all checks to hold";
  const failures = [received]
    .flat()
    .flatMap((run) => (isRecord(run) && typeof run["failure"] === "string" ? run["failure"] : []));
  const evidence = failures.length > 0 ? failures : reasons;
  const notes = new Set(
    [received]
      .flat()
      .filter(isScenarioRun)
      .flatMap((run) => expectationText(run) ?? []),
  );
  return {
    pass: verdict === "unknown" ? Boolean(this.isNot) : verdict === "holds",
    message: () => masked([`expected ${expected}, but the verdict is "${verdict}"`, ...evidence, ...notes].join("\n")),
  };
}

const isChecked = (value: unknown): value is { readonly checks: readonly CheckResult[] } =>
  isRecord(value) && Array.isArray(value["checks"]) && value["checks"].every(isRecord);

const isScenarioRun = (value: unknown): value is JudgedRun =>
  isChecked(value) && "scenario" in value && "failure" in value;

const linesOfOpen = ({ checks }: Pick<JudgedRun, "checks">): string[] =>
  checks.filter(({ verdict }) => verdict !== "holds").flatMap(linesOfCheck);

function judgementOf(received: unknown): { readonly verdict: VerdictWord; readonly reasons: readonly string[] } {
  const all = [received].flat();
  if (!all.every(isScenarioRun)) {
    const judged = verdictOfRun({ checks: checksOf(received), history: [] });
    return { verdict: judged.verdict, reasons: linesOfOpen(judged) };
  }
  // Another seed stands in for one that has tested too little, but no kept plan stands in for another.
  const commands = all.some((run) => "schedules" in run) ? all.map((run) => [run]) : [all];
  const judgements = commands.map((runs) => judge({ runs }));
  return {
    verdict: worstVerdict(judgements.map(({ verdict }) => verdict)),
    reasons: judgements.flatMap(({ failed, problems }) => [
      ...failed.flatMap(linesOfOpen),
      ...problems.map(({ verdict, text }) => `  ${verdict.padEnd(8)} ${text}`),
    ]),
  };
}

function checksOf(received: unknown): readonly CheckResult[] {
  const all = [received].flat();
  if (all.every(isChecked)) return all.flatMap(({ checks }) => checks);
  if (isHistory(received) || Array.isArray(received)) return checkHistory(received).checks;
  throw new TypeError("toHold needs a history, a list of events, a verdict or simulated runs; await a promise first");
}
