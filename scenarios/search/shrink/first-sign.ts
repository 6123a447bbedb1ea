/*
 * Finds the time from which a run shows its cause. Later faults and calls cannot be needed, and a run of a similar plan
 * may end there.
 */

import { checkRun, prefixBudget } from "../../check/check-run.ts";
import { findsHangs, type Violation } from "../../check/verdict.ts";
import type { HistoryEvent } from "../../history/history.ts";
import { traitsOfTarget } from "../../plan/plan.ts";
import { PlanClock } from "../../verdict/plan-clock.ts";
import type { RunResult } from "../../verdict/run-result.ts";
import { deviatingMembersOf } from "../../verdict/signature/disagreements.ts";
import { acknowledgedWritesOf } from "../../verdict/signature/halts.ts";
import { findingsOf } from "../../verdict/signature/signatures.ts";
import { eventsOfFaults } from "./made-plan.ts";
import type { Failure } from "./plan-parts.ts";

const precisionMs = 100;

/** @param run has the finding in question first, as `focusedOn` returns it */
export function failureOf(run: RunResult): Failure {
  const check = run.checks.find(({ verdict }) => verdict === "violated");
  const first = check?.violations[0];
  // A lack of progress names the writes that still wait, but any others would do.
  const violation = first && check.name === "progress" ? { ...first, calls: [] } : first;
  const clock = new PlanClock(run.plan, run.history);
  const history = run.history.map((it) => (it.type === "meta" ? it : { ...it, atMs: clock.plannedMsOf(it.atMs) }));
  const { hasEtcdApi } = traitsOfTarget(run.plan.target);
  const [shownMs, brokenMs] = [
    violation?.endedAtMs ?? (hasEtcdApi ? firstSignMs(run) : lastAnswerMs(run, violation)),
    violation?.atMs,
  ].map((ms) => ms && clock.plannedMsOf(ms));
  const isHalt = check !== undefined && findsHangs(check) && violation?.calls.length === 0;
  const wroteMs = acknowledgedWritesOf(history).findLast(({ atMs }) => atMs < (brokenMs ?? Infinity))?.atMs ?? 0;
  return {
    history,
    violation: violation && withLastOrdered(violation),
    shownMs: shownMs ?? (isHalt || hasEtcdApi ? undefined : brokenMs),
    haltedMs: isHalt && wroteMs < run.plan.phases.safetyMs ? wroteMs : undefined,
    reachedMs: clock.reachedMs,
    events: eventsOfFaults(run.plan, history),
    check: check?.name,
    suspects: violation === undefined ? [] : suspectsOf(violation, history),
    snapshots: run.snapshots?.map((it) => ({ ...it, atMs: clock.plannedMsOf(it.atMs) })),
    hasInstalledSnapshot: (run.situations?.snapshotInstalled ?? 0) > 0,
    // Late exercises run after the history. They can only fail their own check, leak, or crash a member.
    needsLateExercises:
      ["exercises", "leaks", "idle"].includes(check?.name ?? "") ||
      (check?.name === "members-stay-up" && (shownMs ?? Infinity) > run.plan.phases.safetyMs),
  };
}

function suspectsOf(violation: Violation, history: readonly HistoryEvent[]): readonly string[] {
  const deviating = deviatingMembersOf(history, violation);
  if (deviating.length > 0) return deviating;
  if (violation.member !== undefined) return [violation.member];
  return history.flatMap((it) => (it.type === "call" && it.id === violation.calls.at(-1) ? it.member : []));
}

/** When the last call of the violation has ended. A store has no watches or hashes that could show the violation later. */
function lastAnswerMs({ history }: RunResult, violation: Violation | undefined): number | undefined {
  const answer = history.filter((it) => it.type === "return").findLast(({ id }) => violation?.calls.includes(id));
  return answer?.atMs;
}

/** An answer that no order explains contradicts the last call that has one. So that call is evidence too. */
function withLastOrdered(violation: Violation): Violation {
  const last = violation.rule === "no-order" ? violation.order?.last.at(-1)?.call : undefined;
  return last === undefined ? violation : { ...violation, calls: [last, ...violation.calls] };
}

/** Bisects the history before the final reads. */
function firstSignMs(run: RunResult): number | undefined {
  const { history, plan, causes } = run;
  const timeOf = (event: HistoryEvent | undefined): number =>
    event === undefined || event.type === "meta" ? 0 : event.atMs;
  const shows = (untilMs: number): boolean => {
    const known = history.filter((event) => timeOf(event) < untilMs);
    const findings = findingsOf({ ...run, history: known, checks: checkRun(known, plan, prefixBudget) });
    return findings.some(({ cause }) => cause === causes?.[0]?.cause);
  };
  const final = history.find((it) => it.type === "phase" && it.phase === "final");
  let [earlyMs, lateMs] = [0, final === undefined ? Math.ceil(timeOf(history.at(-1))) + 1 : Math.floor(timeOf(final))];
  if (history.length === 0 || !shows(lateMs)) return undefined;
  while (lateMs - earlyMs > precisionMs) {
    const middleMs = (earlyMs + lateMs) >> 1;
    if (shows(middleMs)) lateMs = middleMs;
    else earlyMs = middleMs;
  }
  return lateMs;
}
