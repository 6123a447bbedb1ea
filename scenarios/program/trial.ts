/*
 * The result of one run of a program, and the decision whether and how it has failed.
 */
import type { CheckResult } from "../check/verdict.ts";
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
export interface ErrorDescription {
  readonly rule: string;
  readonly kind: string;
  readonly text: string;
}

export interface Failure extends Omit<TrialResult<unknown>, "outcome"> {
  /** Tells failures with different causes apart, so that shrinking keeps the cause. */
  readonly kind: string;
  readonly text: string;
  readonly cause: unknown;
}

/** Returns undefined when the program returned and all checks hold. An error becomes the first check of the run. */
export function failureOf(
  { outcome, run, ...rest }: TrialResult<unknown>,
  describe: (error: unknown) => ErrorDescription,
): Failure | undefined {
  if ("result" in outcome) {
    const check = run.checks.find(({ verdict }) => verdict !== "holds" && verdict === run.verdict);
    if (check === undefined) return undefined;
    const [violation] = check.violations;
    const heading = `the check ${check.name} is ${check.verdict}`;
    const text = `${heading}: ${violation?.text ?? check.detail}`;
    return { kind: `${heading}: ${violation?.rule}`, text, cause: undefined, run, ...rest };
  }
  const { rule, kind, text } = describe(outcome.error);
  const violations = [{ rule, text, calls: [], watches: [] }];
  const [detail = ""] = text.split("\n");
  const own: CheckResult = { name: programCheck, verdict: "violated", detail, violations, judged: 1 };
  const failed = { ...run, checks: [own, ...run.checks], verdict: "violated" } as const;
  return { kind, text, cause: outcome.error, run: failed, ...rest };
}
