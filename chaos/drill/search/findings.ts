/*
 * Splits the violations of a run into findings, each with a cause. Runs that fail in the same way have the same cause.
 *
 * One bug breaks many rules: a member that lost a write also gives wrong reads, events and hashes. So a run in which the
 * store is wrong has one finding for all of that. And one rule is broken by many bugs. So a cause also names the
 * circumstance of the violation, if the history shows one.
 */
import type { Violation } from "../../../scenarios/check/verdict.ts";
import { describeWrongStore, describeWrongWatch, type FailedRun } from "./circumstances.ts";

export interface Finding {
  /** For example "watch: lost delete at the compaction revision". */
  readonly cause: string;
  readonly check: string;
  readonly violation: Violation;
}

/** The checks of the stored data, the most direct one first. */
const storeChecks = ["linearizable", "durable", "replicas"];
/** A wrong store also violates these. */
const dependentChecks = [...storeChecks, "serializable", "watch", "leases", "locks", "final-reads"];
/** It compares the replies of one stream only with each other. */
const independentRule = "watch-progress-back";

export function findingsOf(run: FailedRun): Finding[] {
  const violated = run.checks.filter(({ verdict }) => verdict === "violated");
  const all = violated.flatMap(({ name, violations }) => violations.map((violation) => ({ check: name, violation })));
  const ofStore = storeChecks.flatMap((name) => all.filter(({ check }) => check === name))[0];
  const hasCrashed = all.some(({ check }) => check === "members-stay-up");
  const findings = new Map<string, Finding>();
  if (ofStore !== undefined) {
    const cause = `store: ${describeWrongStore(run, ofStore.violation)}`;
    findings.set(cause, { cause, ...ofStore });
  }
  const seenWatches = new Set<number>();
  for (const { check, violation } of all) {
    if (ofStore !== undefined && dependentChecks.includes(check) && violation.rule !== independentRule) continue;
    if (hasCrashed && (check === "progress" || check === "final-reads" || violation.rule === "watch-behind")) continue;
    // After its first wrong reply, the later replies of a watch are wrong too.
    const [watch] = violation.watches;
    if (check === "watch" && watch !== undefined) {
      if (seenWatches.has(watch)) continue;
      seenWatches.add(watch);
    }
    const cause = `${check}: ${detailOf(run, check, violation)}`;
    if (!findings.has(cause)) findings.set(cause, { cause, check, violation });
  }
  return [...findings.values()];
}

function detailOf(run: FailedRun, check: string, violation: Violation): string {
  if (check === "members-stay-up") return withoutValues(violation.text.replace(/^.*?; (?:last log message: )?/, ""));
  return check === "watch" ? describeWrongWatch(run, violation) : violation.rule;
}

const causeLengthMax = 100;

/** Removes the paths, ids and numbers in which two crashes of the same kind differ. */
const withoutValues = (text: string): string =>
  text
    .replace(/\S*\/\S+/g, "PATH")
    .replace(/\b(?:0x)?[0-9a-f]*\d[0-9a-f]*\b/g, "N")
    .slice(0, causeLengthMax);
