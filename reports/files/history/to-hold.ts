/*
 * The matcher `toHold` for vitest and Jest. It imports neither, so "faultline/check" also loads without them.
 */

import { expectationText } from "../../../scenarios/check/expected-violation.ts";
import type { CheckResult, VerdictWord } from "../../../scenarios/check/verdict.ts";
import { isRecord } from "../../../scenarios/shape.ts";
import { type JudgedRun, judge } from "../../../scenarios/verdict/command-verdict.ts";
import { verdictOfRun } from "../../../scenarios/verdict/run-verdict.ts";
import { row, rows } from "../../explain/screen.ts";
import { masked } from "../../host/secrets.ts";
import { checkHistory, isHistory } from "./check-history.ts";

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
  checks.flatMap(({ verdict, name, detail, violations: [first, ...further] }) =>
    verdict === "holds"
      ? []
      : [
          ...(verdict === "violated"
            ? row("failure", `violates ${name}: ${detail}`)
            : row("untested", `undecided ${name}: ${detail}`)),
          ...rows("cause", [...(first?.argument ?? []), ...further.map(({ rule, text }) => `also ${rule}: ${text}`)]),
        ],
  );

function judgementOf(received: unknown): { readonly verdict: VerdictWord; readonly reasons: readonly string[] } {
  const all = [received].flat();
  if (!all.every(isScenarioRun)) {
    const judged = verdictOfRun({ checks: checksOf(received), history: [] });
    return { verdict: judged.verdict, reasons: linesOfOpen(judged) };
  }
  // A run of the same scenario stands in for one that has tested too little. No kept plan may stand in for another.
  const runs = all.map((run, at) =>
    "schedules" in run ? { ...run, scenario: `${run.scenario} (plan ${at + 1})` } : run,
  );
  const { verdict, failed, problems } = judge({ runs });
  const ofCommand = problems.flatMap(({ verdict, text }) => row(verdict === "violated" ? "failure" : "untested", text));
  return { verdict, reasons: [...failed.flatMap(linesOfOpen), ...ofCommand] };
}

function checksOf(received: unknown): readonly CheckResult[] {
  const all = [received].flat();
  if (all.every(isChecked)) return all.flatMap(({ checks }) => checks);
  if (isHistory(received) || Array.isArray(received)) return checkHistory(received).checks;
  throw new TypeError("toHold needs a history, a list of events, a verdict or simulated runs; await a promise first");
}
