/*
 * The result of one run of a program, and the decision whether and how it has failed.
 */

import type { CheckResult, Violation } from "../check/verdict.ts";
import { causeOf } from "../findings/causes.ts";
import type { RunResult } from "../run.ts";
import type { MadeFault } from "./fault-driver.ts";
import type { ProgramFault } from "./faults.ts";
import { programCheck } from "./program-failure.ts";

export type ProgramOutcome<Result> = { readonly result: Result } | { readonly error: unknown };

export interface TrialResult<Result> {
  readonly outcome: ProgramOutcome<Result>;
  /** The faults of the plan that began before the program ended. */
  readonly faults: readonly ProgramFault[];
  /** Those faults and the program's own, with the times at which they began. */
  readonly made: readonly MadeFault[];
  readonly endedMs: number;
  readonly run: RunResult;
}

/** An error of a program. `kind` tells errors with different causes apart, and `rule` names it in reports. */
export type ErrorDescription = Pick<Violation, "rule" | "text" | "place">;

export interface Failure extends Omit<TrialResult<unknown>, "outcome"> {
  readonly text: string;
  readonly cause: unknown;
}

export const hasSameCause = (first: Failure, other: Failure | undefined): other is Failure =>
  other !== undefined && causeOf(other.run) === causeOf(first.run);

/** Returns undefined when the program returned and all checks hold. An error becomes the first check of the run. */
export function failureOf(
  { outcome, run, ...rest }: TrialResult<unknown>,
  describe: (error: unknown) => ErrorDescription,
): Failure | undefined {
  if ("result" in outcome) {
    const check = run.checks.find(({ verdict }) => verdict !== "holds" && verdict === run.verdict);
    if (check === undefined) return undefined;
    const text = `the check ${check.name} is ${check.verdict}: ${check.violations[0]?.text ?? check.detail}`;
    return { text, cause: undefined, run, ...rest };
  }
  const described = describe(outcome.error);
  const { text } = described;
  const violations = [{ ...described, calls: [], watches: [] }];
  const [detail = ""] = text.split("\n");
  const own: CheckResult = { name: programCheck, verdict: "violated", detail, violations, judged: 1 };
  const failed = { ...run, checks: [own, ...run.checks], verdict: "violated" } as const;
  return { text, cause: outcome.error, run: failed, ...rest };
}
