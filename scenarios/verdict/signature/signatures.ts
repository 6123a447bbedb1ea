/*
 * The causes of failed runs, in every world. Runs with the same cause are taken to show the same bug.
 *
 * A cause is a broken rule with its evidence, because many bugs break the same rule. One bug also breaks many rules: a
 * member that lost a write gives wrong reads and events. A violation has no cause of its own only if the history shows
 * that it is such a consequence. A further harm to the stored data keeps its cause, because it needs an excuse of its
 * own, but reports tell it with the cause that it follows.
 */

import { isExpected } from "../../check/expected-violation.ts";
import { broaderTriggers } from "../../check/triggers.ts";
import { type CheckResult, findsHangs, type Violation, withoutValues } from "../../check/verdict.ts";
import { printable } from "../../history/logs/identity.ts";
import type { RunCause, RunResult } from "../run-result.ts";
import { watchCircumstanceOf } from "./circumstances.ts";
import { isOfClusterState, stateExplains } from "./cluster-state.ts";
import { Consequences, continuesWatch } from "./consequences.ts";
import { isOfDeviatingNode } from "./disagreements.ts";
import { circumstancesOf, FaultEvidence } from "./fault-evidence.ts";
import { haltEvidenceOf, isSameHalt, traitsOfBusyLoop, wordsWith } from "./halts.ts";
import { mechanismOf } from "./mechanisms.ts";
import { refusedWriteOf, refusedWriteTraits } from "./refused-writes.ts";
import { harmsSameData } from "./same-harm.ts";
import { type CheckedRun, type Evidence, type StoreFinding, storeFindingsOf } from "./store-findings.ts";
import { type Traits, traitsOfText } from "./traits.ts";

export interface Finding extends Evidence {
  /** For example "watch: watch-gap of a slow watcher". */
  readonly cause: string;
  /** The cause of its origin. */
  readonly follows?: string | undefined;
  readonly mechanism?: string | undefined;
}

type Checked = { readonly checks: readonly CheckResult[] };

/**
 * The cause of the first violation, or else the undecided checks. Undefined if the run holds. It has no circumstance, so
 * it needs no history, and shrinking may remove the faults that the failure does not need.
 */
export function causeOf({ checks }: Checked): string | undefined {
  const check = checks.find((it) => it.verdict === "violated" && !isExpected(it));
  if (check !== undefined) return symptomOf(check.name, check.violations[0] ?? { rule: "violated" });
  const obstacle = checks.find((it) => it.obstacle)?.obstacle;
  if (obstacle !== undefined) return `unknown: ${obstacle}`;
  const undecided = checks.filter(({ verdict }) => verdict === "unknown").map(({ name }) => name);
  return undecided.length === 0 ? undefined : `unknown: ${undecided.join(", ")}`;
}

/** The causes of all violations, without their circumstances. */
export const symptomsOf = ({ checks }: Checked): string[] =>
  checks.flatMap(({ name, violations }) => violations.map((violation) => symptomOf(name, violation)));

/** One cause of a run, without its circumstance. */
export const symptomOfCause = ({ check, position }: RunCause, { checks }: Checked): string | undefined =>
  causeOf({ checks: withViolationFirst(checks, check, position) });

export const causeTextOf = ({ check, violation, circumstance }: Evidence): string =>
  `${symptomOf(check, violation)} ${circumstance}`.trimEnd();

/** The texts under which a record excuses the finding. */
export function recordableCausesOf(finding: Finding): string[] {
  const { cause, isVague, violation } = finding;
  const { trigger, complaint } = violation;
  const broader =
    trigger &&
    broaderTriggers[trigger]?.map((it) =>
      causeTextOf({ ...finding, violation: { ...violation, identity: `${complaint}, ${it}` } }),
    );
  return isVague ? [] : [cause, ...(broader ?? [])];
}

/** All causes of a run, with their circumstances. The state of an operator's cluster comes first, then the stored data. */
export function findingsOf(whole: CheckedRun): Finding[] {
  const run = whole.checks.some(isExpected)
    ? { ...whole, checks: whole.checks.filter((it) => !isExpected(it)) }
    : whole;
  const ofStore = storeFindingsOf(run);
  const consequences = new Consequences(
    run,
    ofStore.flatMap(({ damage }) => damage ?? []),
  );
  const others: Evidence[] = [];
  for (const { name: check, verdict, detail, violations } of run.checks) {
    if (verdict !== "violated" || ofStore.some((finding) => finding.check === check)) continue;
    const told: Violation[] = [];
    for (const violation of violations.length > 0
      ? violations
      : [{ rule: "violated", text: detail, calls: [], watches: [] }]) {
      if (consequences.includes(check, violation)) continue;
      const continues = check === "watch" && told.some((earlier) => continuesWatch(violation, earlier));
      told.push(violation);
      if (continues) continue;
      const evidence = { check, violation, ...circumstanceOf(run, check, violation) };
      const origin =
        others.find((earlier) => followsFrom(evidence, earlier)) ?? deviationBehind(evidence, ofStore, run);
      others.push({ ...evidence, ...(origin && { origin }) });
    }
  }
  const findings = new Map<string, Finding>();
  const ofState = others.filter(isOfClusterState);
  for (const evidence of [...ofState, ...ofStore, ...others]) {
    const cause = causeTextOf(evidence);
    const origin = evidence.origin ?? ofState.find((state) => stateExplains(state, evidence));
    const follows = origin && causeTextOf(origin);
    if (findings.has(cause)) continue;
    const mechanism = mechanismOf(evidence, ofStore);
    findings.set(cause, {
      ...evidence,
      cause,
      follows,
      mechanism,
      traits: evidence.traits ?? traitsOf(evidence, ofStore, mechanism),
      isVague: evidence.isVague === true || evidence.violation.isVague === true,
    });
  }
  return [...findings.values()];
}

/** Returns the traits of wrong data or of a busy loop. Undefined if etcd's revisions show a mechanism, which is better evidence. */
function traitsOf(evidence: Evidence, ofStore: readonly StoreFinding[], mechanism?: string): Traits | undefined {
  const { check, violation, faults } = evidence;
  if (violation.rule === "busy-loop") return traitsOfBusyLoop(violation);
  const own = ofStore.find((it) => it === evidence);
  const isOfData = own !== undefined || faults !== undefined;
  if (!isOfData || (own?.onset !== undefined && mechanism !== undefined)) return undefined;
  // Many kinds of fault can trigger one bug, so only the rule counts.
  return { ...traitsOfText(symptomOf(check, violation)), family: "data" };
}

/** A leaked resource follows from the leak that holds it, and each other halt follows from a lack of progress. */
const followsFrom = ({ violation: { heldBy }, haltSigns }: Evidence, earlier: Evidence): boolean =>
  heldBy === undefined
    ? haltSigns !== undefined && earlier.check === "progress"
    : earlier.violation.identity === heldBy;

/** A node whose state differs from that of the others often fails its final reads too. */
function deviationBehind({ check, violation, signs }: Evidence, ofStore: readonly Evidence[], run: CheckedRun) {
  if (check !== "final-reads" || signs !== undefined) return undefined;
  return ofStore.find(
    (it) => it.violation.rule === "nodes-disagree" && isOfDeviatingNode(run.history, it.violation, violation),
  );
}

/**
 * Returns the cause with which a smaller plan shows the same bug. A cause can name faults and signs of a halt that the bug
 * does not need, so the other run may lack them. The error with which a halted node refuses calls often depends on their
 * number, so it may differ. So may the check, because one deadlock can stop all writes or only the reads of one node.
 * Undefined if most signs of the other run are new, or if it names another fault and does not harm the same data.
 */
export function sameBugIn(other: CheckedRun, run: CheckedRun, cause: string): string | undefined {
  const wanted = findingsOf(run).find((it) => it.cause === cause);
  if (wanted === undefined) return undefined;
  const isAlike = ({ check, violation, haltSigns, faults }: Finding): boolean => {
    const isSameSymptom = symptomOf(check, violation) === symptomOf(wanted.check, wanted.violation);
    if (wanted.haltSigns?.length === 0) return isSameSymptom && haltSigns?.length === 0;
    if (wanted.haltSigns !== undefined) return haltSigns !== undefined && isSameHalt(wanted.haltSigns, haltSigns);
    const hasNoOther = faults?.every((fault) => wanted.faults?.includes(fault)) === true;
    return wanted.faults !== undefined && hasNoOther && isSameSymptom;
  };
  const findings = findingsOf(other);
  return (findings.find(isAlike) ?? findings.find((it) => harmsSameData({ ...wanted, run }, { ...it, run: other })))
    ?.cause;
}

/** A campaign shrinks one run for each value of this key. Its report joins further causes by their traits. */
export const groupOfCause = ({ cause, mechanism }: Pick<RunCause, "cause" | "mechanism">): string => mechanism ?? cause;

type Focused = Pick<RunResult, "causes" | "checks"> | undefined;

/** Returns what the shrunk run says about the first cause. In a large run, a later write can hide the loss behind a stale read. */
export function shrunkEvidenceOf({ found, shrunk }: { readonly found: Focused; readonly shrunk: Focused }) {
  const before = found?.causes?.[0]?.cause;
  const [own, ...others] = shrunk?.causes ?? [];
  if (before === undefined || own === undefined) return {};
  const rootOf = (harm: RunCause): RunCause => {
    const origin = others.find((it) => it.cause === harm.follows);
    return origin === undefined ? harm : rootOf(origin);
  };
  const { cause, traits = traitsOfText(cause) } = rootOf(own);
  const isSameRule = firstRuleIn(found) === firstRuleIn(shrunk);
  const change = { before, after: own.cause, ...(isSameRule && { isSameRule }) };
  return { traits, ...(before !== own.cause && { cause: change }) };
}

/** The first cause without its faults. */
function firstRuleIn(run: Focused): string | undefined {
  const [cause] = run?.causes ?? [];
  const symptom = run && cause && symptomOfCause(cause, run);
  return cause?.trigger === undefined ? symptom : symptom?.replace(`, ${cause.trigger}`, "");
}

/** Returns the cause as the shrunk run has it, because reports show it beside the steps of that run. */
export const shrunkCauseOf = (cause: string, { shrinking }: Pick<RunResult, "shrinking">): string =>
  shrinking?.cause?.before === cause ? shrinking.cause.after : cause;

type ToldCause = Pick<RunCause, "cause" | "follows" | "known">;

/** The causes of a run that count as bugs. One that follows another counts only if it is new and the other is known. */
export function toldCausesOf<Cause extends ToldCause>(causes: readonly Cause[]) {
  const covers = (origin: Cause, { follows, known }: Cause): boolean =>
    origin.cause === follows && (origin.known === undefined || known !== undefined);
  return causes.filter((cause) => !causes.some((origin) => covers(origin, cause)));
}

/** The further harms that these runs show as a part of that cause, directly or through another harm. */
export function harmsOf(origin: string, runs: readonly (readonly ToldCause[])[]): string[] {
  const harms = runs.flatMap((causes) => {
    const told = toldCausesOf(causes);
    const behind = (cause: string): string[] =>
      causes.flatMap((it) => (it.follows === cause && !told.includes(it) ? [it.cause, ...behind(it.cause)] : []));
    return behind(origin);
  });
  return [...new Set(harms)];
}

function circumstanceOf(run: CheckedRun, check: string, violation: Violation): Omit<Evidence, "check" | "violation"> {
  if (check === "watch") return watchCircumstanceOf(run, violation);
  if (violation.rule === "unwritten-value" && refusedWriteOf(run.history, violation))
    return { circumstance: "", traits: refusedWriteTraits };
  // The kill that ends a hanging shutdown leaves no sign of where it hung.
  if (violation.rule === "shutdown-late") return { circumstance: "", isVague: true };
  const [lastCall] = violation.calls;
  if (
    run.checks.some((it) => it.name === check && findsHangs(it)) &&
    (check !== "final-reads" || lastCall === undefined)
  )
    return haltEvidenceOf(run.history, violation);
  if (check !== "final-reads" || lastCall === undefined) return { circumstance: "" };
  // Only one member lacks this write. Its fault is found in the same way as that of a lost write.
  const losses = { total: 1, isFirst: true, count: 1, lastCall };
  const ofFaults = circumstancesOf(new FaultEvidence(run.history).ofLosses({ ...violation, losses })?.faults ?? []);
  const halt = haltEvidenceOf(run.history, violation);
  return {
    ...ofFaults,
    ...(halt.signs !== undefined && { signs: halt.signs, traits: halt.traits, faults: undefined }),
    circumstance: wordsWith(halt, ofFaults.circumstance),
  };
}

/**
 * Returns the run with its findings as `causes`. The finding with the lowest rank comes first, also among the checks.
 * Undefined if no finding has a finite rank.
 *
 * @param rankOf also gets the group of the cause, if that is among `toldCausesOf`
 * @param knownAs the directory that excuses a finding. Excused findings come last.
 */
export function focusedOn<Run extends CheckedRun>(
  run: Run,
  rankOf: (cause: string, group: string | undefined) => number,
  knownAs?: (finding: Finding) => string | undefined,
) {
  const all = findingsOf(run).map((finding) => ({ ...finding, known: knownAs?.(finding) }));
  const told = toldCausesOf(all);
  const findings = all
    .map((finding) => ({
      ...finding,
      rank: rankOf(finding.cause, told.includes(finding) ? groupOfCause(finding) : undefined),
    }))
    .sort((a, b) => Number(a.known !== undefined) - Number(b.known !== undefined) || Math.sign(a.rank - b.rank) || 0);
  const [first] = findings;
  if (first === undefined || !Number.isFinite(first.rank)) return undefined;
  const checks = withViolationFirst(run.checks, first.check, runCauseOf(run, first).position);
  return { ...run, checks, causes: findings.map((finding) => runCauseOf({ checks }, finding, finding.known)) };
}

/** @param known the directory that excuses the finding */
export function runCauseOf({ checks }: Checked, finding: Finding, known?: string): RunCause {
  const { cause, check, violation, follows, mechanism, traits } = finding;
  const position = checks.find(({ name }) => name === check)?.violations.indexOf(violation) ?? 0;
  return {
    cause,
    check,
    position: Math.max(0, position),
    ...(follows && { follows }),
    ...(mechanism && { mechanism }),
    ...(violation.trigger && { trigger: violation.trigger }),
    ...(traits && { traits }),
    ...(known !== undefined && { known }),
  };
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

function symptomOf(
  check: string,
  violation: Pick<Violation, "rule" | "identity" | "message" | "place" | "missed">,
): string {
  const { identity, place, message = "" } = violation;
  // The calls around a stale read or a missed event decide which of several rules it breaks first.
  const rule = violation.missed ? "watch-gap" : violation.rule === "seen-too-early" ? "real-time" : violation.rule;
  const words = identity ?? printable(withoutValues(message).slice(0, messageLengthMax).trim());
  const parts = [check, rule === check ? "" : rule, words].filter((part) => part !== "");
  return `${parts.join(": ")}${identity !== undefined || place === undefined ? "" : ` at ${place}`}`;
}
