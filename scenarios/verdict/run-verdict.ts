/*
 * The verdict of one run, in every world. A run holds only with evidence: a check has judged something, each required
 * check could have failed, one of its faults was made, and so was each fault that its user has named.
 *
 * What Faultline has observed and cannot explain never holds. With proof it is a violation, and otherwise a doubt, which
 * makes the verdict unknown. No setting turns that off: only a declaration of the user explains an observation.
 */

import { withExpectedLast } from "../check/expected-violation.ts";
import {
  type CheckResult,
  hasEvidence,
  lackingResult,
  unknownResult,
  type VerdictWord,
  worstVerdict,
} from "../check/verdict.ts";
import type { HistoryEvent } from "../history/history.ts";
import { isRepair } from "../plan/faults/faults.ts";
import type { Plan } from "../plan/plan.ts";
import { allSkippedText, faultTallyOf } from "./fault-tally.ts";
import { idleWrittenFaults, whyNamedFaultIsMissing } from "./idle-written-faults.ts";
import { doubtsIn, doubtText, keyOfUntested, type Untested, untestedChecks, untestedIn } from "./untested.ts";

export interface CheckedRun {
  readonly checks: readonly CheckResult[];
  readonly history: readonly HistoryEvent[];
  /** Absent: no check and no fault is required. */
  readonly plan?: Pick<Plan, "faults" | "requires" | "leftOut" | "isWritten"> | undefined;
  /** What the world has left out, and neither the checks nor the history show. */
  readonly untested?: readonly Untested[] | undefined;
}

export interface RunVerdict {
  /** The given checks, with an unknown one for all that is required and was not tested. */
  readonly checks: readonly CheckResult[];
  readonly verdict: VerdictWord;
  readonly untested: readonly Untested[];
}

/** The check that is unknown if a run has left out a required test or file, or has tested nothing. */
const evidenceCheck = "evidence";
export const faultsCheck = "faults";
export const doubtsCheck = "doubts";

/** Whether only doubts keep the run from holding. */
export const hasOnlyDoubts = ({ checks }: Pick<CheckedRun, "checks">): boolean =>
  checks.flatMap(({ name, verdict }) => (verdict === "holds" ? [] : name)).join() === doubtsCheck;

/** A run that it has judged before may be given again, with further checks. */
export function verdictOfRun({ checks: given, history, plan, untested = [] }: CheckedRun): RunVerdict {
  const { requires = [], leftOut = [] } = plan ?? {};
  const ofHistory = untestedIn(history);
  const checks = given.map((check) => (requires.includes(check.name) ? asRequired(check) : check));
  const told = new Set([...untestedChecks(given), ...ofHistory].map(keyOfUntested));
  const lost = leftOut.map(
    (it): Untested => (it.kind === "check" && requires.includes(it.name) ? { ...it, isRequired: true } : it),
  );
  const idle = plan?.isWritten ? idleWrittenFaults(plan.faults, history).values() : [];
  const others = [...new Map([...idle, ...lost, ...untested].map((it) => [keyOfUntested(it), it])).entries()]
    .filter(([key]) => !told.has(key))
    .map(([, entry]) => entry);
  const ofChecks = untestedChecks(checks);
  const gaps = gapsOf({ checks, history, plan, untested: [...ofHistory, ...others] });
  const all = [...checks, ...gaps.filter(({ name }) => !checks.some((check) => check.name === name))];
  return {
    checks: withExpectedLast(all),
    verdict: worstVerdict(all.map(({ verdict }) => verdict)),
    untested: [
      ...ofChecks.filter(({ name }) => name !== evidenceCheck && name !== doubtsCheck),
      ...ofHistory,
      ...others,
    ],
  };
}

/** The plan of a run that ended before its history was complete, so that none of its checks ran. */
export const withoutChecks = ({ checks, ...plan }: Plan): CheckedRun["plan"] => ({
  ...plan,
  leftOut: checks.map((name) => ({ kind: "check", name, reason: "the run ended before its history was complete" })),
});

/** Marks a required check that could not have failed, so that only a run with its evidence replaces this one. */
function asRequired(check: CheckResult): CheckResult {
  if (hasEvidence(check) || check.wasNotTried) return check;
  if (check.verdict === "holds") {
    return { ...check, ...lackingResult(check.name, `it is required, but ${check.detail}`), isRequired: true };
  }
  return check.lacksEvidence || check.needs !== undefined ? { ...check, isRequired: true } : check;
}

/** The reasons why a run cannot hold although none of its checks objects. */
function gapsOf({ checks, history, plan, untested = [] }: CheckedRun): CheckResult[] {
  const gaps: CheckResult[] = [];
  const doubts = doubtsIn({ untested });
  if (doubts.length > 0) gaps.push(unknownResult(doubtsCheck, 0, doubts.map(doubtText).join("; ")));
  const required = untested.filter(({ isRequired, kind }) => isRequired && kind !== "doubt");
  if (required.length > 0) {
    const texts = required.map(({ kind, name, reason }) => `the ${kind} ${name} was not tested: ${reason}`);
    // A violation can end a run before its checks. Another run may get further.
    const isCutShort =
      checks.some(({ verdict }) => verdict === "violated") && required.every(({ kind }) => kind === "check");
    const detail = texts.join("; ");
    gaps.push(
      isCutShort
        ? { ...lackingResult(evidenceCheck, detail), isRequired: true }
        : unknownResult(evidenceCheck, 0, detail),
    );
  } else if (checks.every((check) => check.verdict === "holds" && !hasEvidence(check))) {
    gaps.push(lackingResult(evidenceCheck, checks[0]?.detail ?? "the plan names no check"));
  }
  const lack = checks.every(({ verdict }) => verdict === "holds") && lackOfFaults({ checks, history, plan, untested });
  return lack ? [...gaps, { ...lackingResult(faultsCheck, lack), ...(plan?.isWritten && { isRequired: true }) }] : gaps;
}

function lackOfFaults({ history, plan, untested = [] }: CheckedRun): string | undefined {
  const faults = plan?.faults.map(({ fault }) => fault) ?? [];
  // A plan without faults may still end with the healing.
  if (faults.every(({ fault }) => fault === "healAll" || fault === "healCore")) return undefined;
  if (faults.every(isRepair)) return "the plan has only repairs; add the faults that they repair";
  const skipped = untested.find(({ kind }) => kind === "fault");
  if (skipped === undefined) return undefined;
  const tally = faultTallyOf(history);
  if (tally.made === 0 && tally.skipped > 0) return allSkippedText(tally.skipped, skipped.reason);
  return plan?.isWritten ? whyNamedFaultIsMissing(plan.faults, history) : undefined;
}
