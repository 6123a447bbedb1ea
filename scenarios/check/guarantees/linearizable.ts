/*
 * The check `linearizable`. The search for an order ends at its first contradiction. Many stores have stale reads, and
 * such a read would hide all worse violations of its run. So the stale reads are named, and the other calls are decided
 * again without them.
 */
import { compileHistory } from "../../history/compile-history.ts";
import { crashesIn } from "../../history/member-crashes.ts";
import { type CompactHistory, mayWrite, type Op } from "../../history/operations.ts";
import { isRepairName } from "../../plan/faults.ts";
import type { CheckContext } from "../context.ts";
import { type Decision, decideLinearizable } from "../order/linearizable.ts";
import { type ReplacedRead, valueReadsOf, violationOfReplacedRead } from "../replaced-reads.ts";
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
    const order = first.calls.includes(it.read.id) ? first.order : undefined;
    const violation = violationOfReplacedRead(it);
    return { ...violation, text: `${violation.text}${remarkOnCrashes(context.history, it)}`, ...(order && { order }) };
  });
  const violations = [...rest.violations, ...stale];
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
  return "; every member crashed in between, so the newer value may be lost";
}

function decideWithout({ events, budget }: CheckContext, reads: readonly Op[]): Decision {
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
