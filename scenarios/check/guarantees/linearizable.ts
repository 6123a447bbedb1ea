/*
 * The check `linearizable`. The search for an order ends at its first contradiction. Many stores have stale reads, and
 * such a read would hide all worse violations of its run. So the stale reads are named, and the other calls are decided
 * again without them.
 */

import { compileHistory } from "../../history/compile-history.ts";
import { type CompactHistory, mayWrite, type Op, type Step } from "../../history/operations.ts";
import { isRepairName } from "../../plan/faults/faults.ts";
import type { CheckContext } from "../context.ts";
import { crashesIn } from "../member-crashes.ts";
import { type Decision, decideLinearizable } from "../order/linearizable.ts";
import { type DecideKey, violationOfReplacedRead } from "../read-blame.ts";
import { type ReplacedRead, valueReadsOf } from "../replaced-reads.ts";
import type { CheckResult, Violation } from "../verdict.ts";

export function checkLinearizable(context: CheckContext): CheckResult {
  const { verdict, detail, violations, method, judged, isOutOfSteps } = context.decision;
  const result = {
    name: "linearizable",
    verdict,
    detail,
    violations,
    method,
    judged,
    ...(isOutOfSteps && { isOutOfSteps }),
  };
  const [first] = violations;
  if (first === undefined) return result;
  const found = context.history.revisioned ? besideOldRevisions(context, first) : besideOldValues(context, first);
  if (found === undefined) return result;
  const undecided = found.rest.verdict === "unknown" && ({ isPartlyUndecided: true } as const);
  return { ...result, detail: found.violations[0]?.text ?? detail, violations: found.violations, ...undecided };
}

/** The violations of a history with stale reads, and the decision about its other calls. */
type Findings = { readonly violations: readonly Violation[]; readonly rest: Decision } | undefined;

function besideOldRevisions(context: CheckContext, first: Violation): Findings {
  if (first.rule !== "real-time" && first.rule !== "seen-too-early") return undefined;
  const reads = readsOfOldRevisions(context.history);
  if (!reads.some(({ id }) => first.calls.includes(id))) return undefined;
  const rest = decideWithout(context, reads);
  return { violations: [first, ...rest.violations], rest };
}

/**
 * The worse violation comes first. All reads of written values are left out for it: if two reads show the values of two
 * concurrent writes, one of them is stale, but the history does not tell which.
 */
function besideOldValues(context: CheckContext, first: Violation): Findings {
  const { ofWrittenValues, replaced } = valueReadsOf(context.history);
  const hasRead = ofWrittenValues.some(({ id }) => first.calls.includes(id));
  if (replaced.length === 0 && !hasRead) return undefined;
  const rest = decideWithout(context, ofWrittenValues);
  const stale = firstAfterEachFault(context.history, replaced).map((it): Violation => {
    const violation = violationOfReplacedRead(it, deciderOfKey(context, it.read.step.low));
    const order = violation.suspects?.every((id) => first.calls.includes(id)) ? first.order : undefined;
    const remark = it.overwrite === undefined ? "" : remarkOnCrashes(context.history, it);
    // The search knows each value that was legal, but it takes the earlier reads to be right.
    const isSameRead = violation.suspects?.length === 1 && first.wrongAnswer?.call === violation.wrongAnswer?.call;
    const { wrongAnswer } = isSameRead ? first : violation;
    return {
      ...violation,
      text: `${violation.text}${remark}`,
      ...(order && { order }),
      ...(wrongAnswer && { wrongAnswer }),
    };
  });
  // One wrong read can contradict many right ones.
  const distinct = stale.filter((it) => it === stale.find(({ calls }) => calls.at(-1) === it.calls.at(-1)));
  const violations = [...rest.violations, ...distinct];
  if (violations.length > 0) return { violations, rest };
  const isOfReads = rest.verdict === "holds";
  return {
    violations: [isOfReads ? { ...first, rule: "stale-read", text: `a read is stale: ${first.text}` } : first],
    rest,
  };
}

/** Once a later write has replaced a lost one, no final read tells the loss from a stale read. */
function remarkOnCrashes(history: CompactHistory, { newest, read }: ReplacedRead): string {
  const crashed = crashesIn(history).flatMap(({ at, members }) => (newest.op.ret < at && at < read.ret ? members : []));
  const haveAllCrashed = crashed.length > 0 && history.meta?.members?.every((member) => crashed.includes(member));
  if (!haveAllCrashed) return "";
  const returnsLater = history.ops.some(
    ({ call, step, answer }) =>
      call > read.ret && step.low === read.step.low && answer?.op === "range" && answer.kvs[0]?.value === newest.value,
  );
  if (returnsLater) return "; a later read shows the newer value, so it is not lost";
  return "; every node crashed in between, so the newer value may be lost";
}

/** The verdict does not depend on these searches, so they get few steps. */
const blamingStepsMax = 100_000;

function deciderOfKey({ events, history, budget }: CheckContext, key: number): DecideKey {
  const touches = ({ low, txn }: Step): boolean => (txn === undefined ? low === key : txn.success.some(touches));
  // A comparison with another key would fail without the writes of that key.
  const isIndependent = history.ops.every(({ step }) => !touches(step) || isWithin(step, key));
  const isNeeded = ({ step }: Op): boolean => !isIndependent || touches(step);
  return (isChosen) =>
    decideWithout(
      { events, budget: { ...budget, steps: Math.min(budget.steps, blamingStepsMax) } },
      history.ops.filter((op) => !isNeeded(op) || !(mayWrite(op.step) || isChosen(op))),
    );
}

const isWithin = ({ low, txn, source }: Step, key: number): boolean =>
  txn === undefined
    ? low === key && !("rangeEnd" in source)
    : txn.compares.every((it) => it.low === key && it.source.rangeEnd === undefined) &&
      [...txn.success, ...txn.failure].every((it) => isWithin(it, key));

function decideWithout({ events, budget }: Pick<CheckContext, "events" | "budget">, reads: readonly Op[]): Decision {
  const ids = new Set(reads.map(({ id }) => id));
  const rest = events.filter((event) => (event.type !== "call" && event.type !== "return") || !ids.has(event.id));
  return decideLinearizable(compileHistory(rest), budget.steps);
}

/** The linearizable reads that report a revision below one that a client had seen before their call. */
function readsOfOldRevisions({ events, ops }: CompactHistory): Op[] {
  const seenBefore = new Map<number, number>();
  let seen = 0;
  for (const event of events) {
    if (event.type === "call") seenBefore.set(event.id, seen);
    else if (event.type === "watchReply" || (event.type === "return" && event.outcome === "ok")) {
      seen = Math.max(seen, event.revision);
    }
  }
  const isRead = ({ role, outcome, step }: Op): boolean => role === "ordered" && outcome === "ok" && !mayWrite(step);
  return ops.filter((op) => isRead(op) && op.revision < (seenBefore.get(op.id) ?? 0));
}

/** Each fault can make reads stale in its own way. */
function firstAfterEachFault({ clusterEvents }: CompactHistory, reads: readonly ReplacedRead[]): ReplacedRead[] {
  const faults = clusterEvents.filter(
    ({ event }) => event.type === "fault" && event.result === "done" && !isRepairName(event.fault),
  );
  const numbers = reads.map(({ read }) => faults.findLastIndex(({ at }) => at < read.ret));
  return reads.filter((_, position) => position === 0 || numbers[position] !== numbers[position - 1]);
}
