/*
 * The three answers of a check. None of them is empty, so a check that has not run cannot pass for one that holds.
 */

import { assert, unreachable } from "../../../core/index.ts";
import { type CheckResult, resultOf, untestedResult, type Violation } from "../../check/verdict.ts";
import type { Untested } from "../../verdict/untested.ts";
import type { Excused } from "../excuses/ledger.ts";

/** What a check says about one run. `judged` counts the things that could have broken it. */
export type Conclusion = (
  | { readonly type: "holds"; readonly judged: number; readonly evidence: string }
  | { readonly type: "violated"; readonly judged: number; readonly violations: readonly [Violation, ...Violation[]] }
  | ({ readonly type: "notTested" } & Pick<Untested, "reason" | "doesNotApply" | "isRequired">)
) & {
  /** The names of its parts that had evidence, such as single assertions. */
  readonly parts?: readonly string[];
  /** The parts that it could not judge. */
  readonly gaps?: readonly Untested[];
  readonly excused?: Excused | undefined;
};

/** @param reason begins in lower case, and ends with the remedy if there is one */
export const notTested = (reason: string): Conclusion => ({ type: "notTested", reason });

/** For a target that has nothing which the check could judge. That is no gap of the test. */
export const notApplicable = (reason: string): Conclusion => ({ type: "notTested", reason, doesNotApply: true });

interface Tally {
  readonly violations: readonly Violation[];
  readonly judged: number;
  /** What was seen, if the check holds. */
  readonly evidence: string;
  /** Why the check is not tested, if it has judged nothing. */
  readonly lack: string;
}

/** A check without violations holds only if it has judged something. */
export function conclusionOf({ violations: [first, ...others], judged, evidence, lack }: Tally): Conclusion {
  if (first !== undefined) return { type: "violated", judged, violations: [first, ...others] };
  return judged === 0 ? notTested(lack) : { type: "holds", judged, evidence };
}

/** The entries of a run's result. */
export interface Results {
  readonly checks: readonly CheckResult[];
  readonly untested: readonly Untested[];
  readonly excused?: Excused | undefined;
}

/** Returns at least one entry with that name. */
export function resultsOf(name: string, conclusion: Conclusion): Results {
  const { parts, gaps = [], excused } = conclusion;
  const only = (result: CheckResult) => ({ checks: [{ ...result, ...(parts && { parts }) }], untested: gaps, excused });
  switch (conclusion.type) {
    case "holds":
      assert(conclusion.judged > 0, "a check that holds has judged something");
      return only(resultOf(name, [], conclusion.judged, conclusion.evidence));
    case "violated":
      return only(resultOf(name, conclusion.violations, conclusion.judged, ""));
    case "notTested":
      // Only a result can carry the parts. The verdict of the run lists it as not tested too.
      if (parts !== undefined) return only(untestedResult(name, conclusion.reason));
      return {
        checks: [],
        untested: [
          {
            kind: "check",
            name,
            reason: conclusion.reason,
            ...(conclusion.doesNotApply && { doesNotApply: true }),
            ...(conclusion.isRequired && { isRequired: true }),
          },
          ...gaps,
        ],
        excused,
      };
    default:
      return unreachable(conclusion);
  }
}
