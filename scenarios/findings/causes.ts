/*
 * The causes of failed runs, in every world. Runs with the same cause are taken to show the same bug.
 *
 * A cause is a broken rule with its evidence, because many bugs break the same rule. One bug also breaks many rules: a
 * member that lost a write gives wrong reads, events and hashes. Such consequences have no cause of their own.
 */
import type { CheckResult, Violation } from "../check/verdict.ts";
import type { RunCause } from "../run.ts";
import { type FailedRun, StoreOnset, watchCircumstanceOf, withoutValues } from "./circumstances.ts";

export interface Finding {
  /** For example "watch: watch-gap of a slow watcher". */
  readonly cause: string;
  readonly check: string;
  readonly violation: Violation;
  /** The end of the cause: what the history shows about the mechanism. May be empty. */
  readonly circumstance: string;
}

type Checked = { readonly checks: readonly CheckResult[] };

/**
 * The cause of the first violation, or else the undecided checks. Undefined if the run holds. It has no circumstance, so
 * it needs no history, and shrinking may remove the faults that the failure does not need.
 */
export function causeOf({ checks }: Checked): string | undefined {
  const check = checks.find(({ verdict }) => verdict === "violated");
  if (check !== undefined) return symptomOf(check.name, check.violations[0] ?? { rule: "violated" });
  const undecided = checks.filter(({ verdict }) => verdict === "unknown").map(({ name }) => name);
  return undecided.length === 0 ? undefined : `unknown: ${undecided.join(", ")}`;
}

/** The causes of all violations, without their circumstances. */
export const symptomsOf = ({ checks }: Checked): string[] =>
  checks.flatMap(({ name, violations }) => violations.map((violation) => symptomOf(name, violation)));

/** The checks of the stored data, the most direct one first. */
export const storeChecks = ["linearizable", "durable", "replicas"];
/** Wrong stored data also violates these, `progress` through the alarm CORRUPT. A single wrong answer does not. */
const dependentChecks = ["serializable", "watch", "leases", "locks", "final-reads", "progress", "exercises"];
/** These do not depend on the stored keys, so no other violation explains them. */
const independentRules = [
  ...["watch-progress-back", "watch-progress-early", "watch-before-start", "watch-before-created"],
  ...["watch-range", "watch-filter", "watch-after-end", "watch-after-cancel"],
  ...["allowed-without-right", "login-accepted", "served-without-quorum", "shutdown-error"],
];

/** All causes of a run, with their circumstances. A wrong store comes first. */
export function findingsOf(run: FailedRun & Checked): Finding[] {
  const violated = run.checks.filter(({ verdict }) => verdict === "violated");
  const all = violated.flatMap(({ name, violations }) => violations.map((violation) => ({ check: name, violation })));
  const findings = new Map<string, Finding>();
  const add = (check: string, violation: Violation, circumstance: string): void => {
    const cause = `${symptomOf(check, violation)} ${circumstance}`.trimEnd();
    if (!findings.has(cause)) findings.set(cause, { cause, check, violation, circumstance });
  };
  const [ofStore] = storeChecks.flatMap((name) => all.filter(({ check }) => check === name));
  const onset = ofStore && new StoreOnset(run, ofStore.violation);
  if (ofStore && onset) add(ofStore.check, ofStore.violation, onset.circumstance);
  const isDataWrong = onset?.hasMechanism || all.some(({ check }) => check === "durable" || check === "replicas");
  const hasCrashed = all.some(({ check }) => check === "members-stay-up");
  const wrongWatches = new Set<number | undefined>();
  for (const { check, violation } of all) {
    const { rule, revision = Number.POSITIVE_INFINITY, watches } = violation;
    if (!independentRules.includes(rule)) {
      const isEarlier = check === "watch" && revision < (onset?.rightBelowRevision ?? 0);
      if (storeChecks.includes(check) || (isDataWrong && dependentChecks.includes(check) && !isEarlier)) continue;
      if (hasCrashed && (check === "progress" || check === "final-reads" || rule === "watch-behind")) continue;
      // After its first wrong reply, the later replies of a watch are wrong too.
      if (check === "watch" && wrongWatches.has(watches[0])) continue;
    }
    if (check === "watch" && rule !== "watch-progress-early") wrongWatches.add(watches[0]);
    add(check, violation, check === "watch" ? watchCircumstanceOf(run, violation) : "");
  }
  return [...findings.values()];
}

/**
 * Returns the run with its findings as `causes`. The finding with the lowest rank comes first, also among the checks.
 * Undefined if no finding has a finite rank.
 *
 * @param knownAs the directory that excuses a finding. Excused findings come last.
 */
export function focusedOn<Run extends FailedRun & Checked>(
  run: Run,
  rankOf: (cause: string) => number,
  knownAs?: (finding: Finding) => string | undefined,
) {
  const isKnown = (finding: Finding): number => Number(knownAs?.(finding) !== undefined);
  const findings = findingsOf(run).sort(
    (a, b) => isKnown(a) - isKnown(b) || Math.sign(rankOf(a.cause) - rankOf(b.cause)) || 0,
  );
  const [first] = findings;
  if (first === undefined || !Number.isFinite(rankOf(first.cause))) return undefined;
  const checks = withViolationFirst(run.checks, first.check, runCauseOf(run, first).position);
  return { ...run, checks, causes: findings.map((finding) => runCauseOf({ checks }, finding, knownAs?.(finding))) };
}

/** @param known the directory that excuses the finding */
export function runCauseOf({ checks }: Checked, { cause, check, violation }: Finding, known?: string): RunCause {
  const position = checks.find(({ name }) => name === check)?.violations.indexOf(violation) ?? 0;
  return { cause, check, position, ...(known !== undefined && { known }) };
}

/** Puts a violation first, where reports look for the one to explain. */
export function withViolationFirst(checks: readonly CheckResult[], name: string, position: number): CheckResult[] {
  const first = checks
    .filter((check) => check.name === name)
    .map((check) => {
      const { violations } = check;
      return {
        ...check,
        violations: [...violations.slice(position, position + 1), ...violations.toSpliced(position, 1)],
      };
    });
  return [...first, ...checks.filter((check) => check.name !== name)];
}

const messageLengthMax = 200;

function symptomOf(check: string, violation: Pick<Violation, "rule" | "message" | "place" | "missed">): string {
  const { place, message = "" } = violation;
  // The calls around a stale read or a missed event decide which of several rules it breaks first.
  const rule = violation.missed ? "watch-gap" : violation.rule === "seen-too-early" ? "real-time" : violation.rule;
  const parts = [check, rule === check ? "" : rule, withoutValues(message).slice(0, messageLengthMax).trim()];
  return `${parts.filter((part) => part !== "").join(": ")}${place === undefined ? "" : ` at ${place}`}`;
}
