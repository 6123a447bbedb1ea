/*
 * The check `failover-limit`: after no fault may the writes stop for longer than the operator allows.
 */

import { type CheckResult, resultOf, unknownResult, untestedResult, type Violation } from "../check/verdict.ts";
import type { FaultImpact } from "../history/fault-impact.ts";
import type { HistoryEvent } from "../history/history.ts";
import { acknowledgesWrite, lengthMsOf, type WriteGap } from "./attempts.ts";
import type { MeasuredFault } from "./impacts.ts";

const name = "failover-limit";

interface LimitedRun {
  readonly limitMs: number;
  /** False: an interruption may be the reason why a gap has no end. */
  readonly isComplete: boolean;
  /** A violation names its acknowledged writes on both sides of the gap. */
  readonly history?: readonly HistoryEvent[];
}

export function checkFailoverLimit(
  faults: readonly MeasuredFault[],
  { limitMs, isComplete, history = [] }: LimitedRun,
): CheckResult {
  if (faults.length === 0) return untestedResult(name, "the run made no fault");
  // Of several faults that share a gap, the last one counts.
  const blamed = new Map(faults.flatMap(({ impact, gaps }) => gaps.map((gap) => [gap, impact] as const)));
  const violations = [...blamed]
    .filter(([gap]) => gap.provenMs > limitMs || (gap.end === "never" && isComplete))
    .sort(([a], [b]) => lengthMsOf(b) - lengthMsOf(a))
    .map(([gap, impact]) => ({ ...violationOf(gap, impact, limitMs), calls: writesAround(gap, history) }));
  const longestMsOf = ({ impact: { writeGap } }: MeasuredFault): number =>
    typeof writeGap === "string" || writeGap.bound === "atLeast" ? Infinity : writeGap.ms;
  const open = faults.find((fault) => longestMsOf(fault) > limitMs);
  if (violations.length === 0 && open !== undefined)
    return unknownResult(name, faults.length, `too few writes were tried after ${faultText(open.impact)}`);
  const evidence = `after each fault, the writes stopped for at most ${Math.max(...faults.map(longestMsOf))} ms; the limit is ${limitMs} ms`;
  return resultOf(name, violations, faults.length, evidence);
}

const faultText = ({ fault, nodes }: FaultImpact): string =>
  `the fault ${fault}${nodes.length === 0 ? "" : ` at ${nodes.join(", ")}`}`;

function writesAround({ fromMs, toMs }: WriteGap, history: readonly HistoryEvent[]): number[] {
  const writes = history.filter((event) => event.type === "return").filter(acknowledgesWrite);
  const [before, after] = [writes.findLast(({ atMs }) => atMs <= fromMs), writes.find(({ atMs }) => atMs >= toMs)];
  // The story of a violation ends with its last call, so that of an endless gap must have none.
  return after === undefined ? [] : [before?.id ?? [], after.id].flat();
}

function violationOf(gap: WriteGap, impact: FaultImpact, limitMs: number): Violation {
  const length = `${gap.end === "never" ? "the last " : ""}${Math.round(lengthMsOf(gap))} ms`;
  const text = `after ${faultText(impact)}, no write was acknowledged for ${length}; the limit is ${limitMs} ms`;
  return { rule: name, text, calls: [], watches: [], atMs: Math.max(gap.toMs, impact.atMs) };
}
