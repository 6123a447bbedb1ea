/*
 * Decides whether a run has failed, and in which way.
 */
import { inspect, stripVTControlCharacters, types } from "node:util";
import type { CheckResult } from "../../scenarios/check/verdict.ts";
import { programCheck } from "../../scenarios/program/program-failure.ts";
import type { RunResult } from "../../scenarios/run.ts";
import type { TrialResult } from "./run-program.ts";
import { placeOf, placesOf } from "./sandbox/escapes.ts";

export interface Failure extends Pick<TrialResult<unknown>, "faults" | "made" | "endedMs"> {
  /** The class and the place of the error, or the name of the check: tells failures with different causes apart. */
  readonly kind: string;
  readonly text: string;
  readonly cause: unknown;
  /** An error of the program is the first of its checks. */
  readonly run: RunResult;
}

/** Returns undefined when the program returned and all checks hold. */
export function failureOf({ outcome, run, ...rest }: TrialResult<unknown>): Failure | undefined {
  if ("result" in outcome) {
    const check = run.checks.find(({ verdict }) => verdict !== "holds" && verdict === run.verdict);
    if (check === undefined) return undefined;
    const kind = `the check ${check.name} is ${check.verdict}`;
    return { kind, text: `${kind}: ${check.violations[0]?.text ?? check.detail}`, cause: undefined, run, ...rest };
  }
  const { error } = outcome;
  const isError = error instanceof Error || types.isNativeError(error);
  const rule = isError ? error.constructor.name : "thrown value";
  const text = isError ? stripVTControlCharacters(error.message).trim() || rule : `the program threw ${inspect(error)}`;
  const violations = [{ rule, text, calls: [], watches: [] }];
  const [detail = ""] = text.split("\n");
  const own: CheckResult = { name: programCheck, verdict: "violated", detail, violations, judged: 1 };
  const kind = `${rule}${placeOf(placesOf((isError && error.stack) || ""))}`;
  return { kind, text, cause: error, run: { ...run, checks: [own, ...run.checks], verdict: "violated" }, ...rest };
}
