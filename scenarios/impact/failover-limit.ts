/*
 * The check `failover-limit`: at no time of a run may the writes stop for longer than the operator allows.
 */

import { type CheckResult, resultOf, unknownResult, untestedResult, type Violation } from "../check/verdict.ts";
import type { FaultImpact } from "../history/fault-impact.ts";
import type { HistoryEvent } from "../history/history.ts";
import { outageFault } from "../history/procedure.ts";
import { acknowledgesWrite, lengthMsOf, type WriteGap } from "./attempts.ts";
import type { MeasuredFault, Measurement } from "./impacts.ts";

const name = "failover-limit";

interface LimitedRun {
  readonly limitMs: number;
  /** False: an interruption may be the reason why a gap has no end. */
  readonly isComplete: boolean;
  /** A violation names its acknowledged writes on both sides of the gap. */
  readonly history?: readonly HistoryEvent[];
  /** When a node went away against the plan. A later gap does not show how the cluster takes the planned faults. */
  readonly hitMs?: number;
}

export function checkFailoverLimit(
  { faults, gaps }: Measurement,
  { limitMs, isComplete, history = [], hitMs = Infinity }: LimitedRun,
): CheckResult {
  if (faults.length + gaps.length === 0) return untestedResult(name, "the run made no fault, and tried no write");
  const judged = Math.max(1, faults.length);
  // Of several faults that share a gap, the last one counts.
  const blamed = new Map(faults.flatMap((fault) => fault.gaps.map((gap) => [gap, fault.impact] as const)));
  const tooLong = gaps.filter((gap) => gap.provenMs > limitMs || (gap.end === "never" && isComplete));
  const violations = tooLong
    .filter(({ fromMs }) => fromMs + limitMs < hitMs)
    .sort((a, b) => lengthMsOf(b) - lengthMsOf(a))
    .map((gap) => ({ ...violationOf(gap, blamed.get(gap), limitMs), calls: writesAround(gap, history) }));
  if (violations.length > 0) return resultOf(name, violations, judged, "");
  const longestMs = Math.round(gaps.reduce((ms, gap) => Math.max(ms, lengthMsOf(gap)), 0));
  if (tooLong.length > 0)
    return unknownResult(name, judged, `the writes stopped for ${longestMs} ms, but a node was away against the plan`);
  const isOpen = ({ impact: { writeGap } }: MeasuredFault): boolean =>
    typeof writeGap === "string" || writeGap.bound === "atLeast" || writeGap.ms > limitMs;
  const open = faults.find(isOpen);
  if (open !== undefined || longestMs > limitMs)
    return unknownResult(name, judged, `too few writes were tried ${momentText(open?.impact)}`);
  return resultOf(name, [], judged, `the writes stopped for at most ${longestMs} ms; the limit is ${limitMs} ms`);
}

const momentText = (impact: FaultImpact | undefined): string =>
  impact ? `after ${faultText(impact)}` : "at a time without a known fault or outage";

const faultText = ({ fault, nodes }: FaultImpact): string =>
  fault === outageFault
    ? `the outage of ${nodes.join(", ")}`
    : `the fault ${fault}${nodes.length === 0 ? "" : ` at ${nodes.join(", ")}`}`;

function writesAround({ fromMs, toMs }: WriteGap, history: readonly HistoryEvent[]): number[] {
  const writes = history.filter((event) => event.type === "return").filter(acknowledgesWrite);
  const [before, after] = [writes.findLast(({ atMs }) => atMs <= fromMs), writes.find(({ atMs }) => atMs >= toMs)];
  // The story of a violation ends with its last call, so that of an endless gap must have none.
  return after === undefined ? [] : [before?.id ?? [], after.id].flat();
}

function violationOf(gap: WriteGap, impact: FaultImpact | undefined, limitMs: number): Violation {
  const length = `${gap.end === "never" ? "the last " : ""}${Math.round(lengthMsOf(gap))} ms`;
  const text = `${momentText(impact)}, no write was acknowledged for ${length}; the limit is ${limitMs} ms`;
  return { rule: name, text, calls: [], watches: [], atMs: Math.max(gap.toMs, impact?.atMs ?? 0) };
}
