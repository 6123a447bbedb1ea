/*
 * The check `failover-limit`: at no time of a run may the writes stop for longer than the operator allows. Without a limit
 * of the operator, they may stop for as long as any election takes, and while the cluster is meant to have no quorum.
 */

import { type CheckResult, resultOf, unknownResult, untestedResult, type Violation } from "../../check/verdict.ts";
import type { FaultImpact } from "../../history/fault-impact.ts";
import type { HistoryEvent } from "../../history/history.ts";
import { outageFault } from "../../history/procedure.ts";
import { acknowledgesWrite, lengthMsOf, type WriteGap } from "./attempts.ts";
import type { MeasuredFault, Measurement } from "./impacts.ts";

const name = "failover-limit";

export interface FailoverLimit {
  readonly limitMs: number;
  /** Only for a default limit: how the operator sets another one. */
  readonly remedy?: string;
}

export interface Period {
  readonly fromMs: number;
  readonly toMs: number;
}

interface LimitedRun extends FailoverLimit {
  /** When the faults or the command left the cluster unable to take writes. A default limit does not count these times. */
  readonly excused?: readonly Period[];
  /** False: an interruption may be the reason why a gap has no end. */
  readonly isComplete: boolean;
  /** A violation names its acknowledged writes on both sides of the gap. */
  readonly history?: readonly HistoryEvent[];
  /** When a node went away against the plan. A later gap does not show how the cluster takes the planned faults. */
  readonly hitMs?: number;
}

export function checkFailoverLimit(
  { faults, gaps: all }: Measurement,
  { limitMs, remedy, excused = [], isComplete, history = [], hitMs = Infinity }: LimitedRun,
): CheckResult {
  if (faults.length + all.length === 0) return untestedResult(name, "the run made no fault, and tried no write");
  const judged = Math.max(1, faults.length);
  // Of several faults that share a gap, the last one counts.
  const blamed = new Map(faults.flatMap((fault) => fault.gaps.map((gap) => [gap.firstTryMs, fault.impact] as const)));
  const isDefault = remedy !== undefined;
  const gaps = isDefault
    ? excused.reduce((left, period) => left.flatMap((gap) => partsOutside(gap, period)), all)
    : all;
  const tooLong = gaps.filter((gap) => gap.provenMs > limitMs || (gap.end === "never" && isComplete && !isDefault));
  const limit = isDefault ? `${limitMs} ms, which is longer than any election; ${remedy}` : `${limitMs} ms`;
  const violations = tooLong
    .filter(({ fromMs }) => fromMs + limitMs < hitMs)
    .sort((a, b) => lengthMsOf(b) - lengthMsOf(a))
    .map((gap) => ({ ...violationOf(gap, blamed.get(gap.firstTryMs), limit), calls: writesAround(gap, history) }));
  if (violations.length > 0) return resultOf(name, violations, judged, "");
  const longestMs = Math.round(gaps.reduce((ms, gap) => Math.max(ms, lengthMsOf(gap)), 0));
  if (tooLong.length > 0)
    return unknownResult(name, judged, `the writes stopped for ${longestMs} ms, but a node was away against the plan`);
  const isOpen = ({ impact: { writeGap } }: MeasuredFault): boolean =>
    typeof writeGap === "string" || writeGap.bound === "atLeast" || writeGap.ms > limitMs;
  const open = isDefault ? undefined : faults.find(isOpen);
  if (open !== undefined || longestMs > limitMs)
    return unknownResult(name, judged, `too few writes were tried ${momentText(open?.impact)}`);
  const when = isDefault && excused.length > 0 ? " with a quorum" : "";
  return resultOf(
    name,
    [],
    judged,
    `the writes stopped for at most ${longestMs} ms${when}; the limit is ${limitMs} ms`,
  );
}

/** The proven series of the gap may lie anywhere in it, so a part keeps only the length that it has for certain. */
function partsOutside(gap: WriteGap, { fromMs, toMs }: Period): WriteGap[] {
  if (toMs <= gap.fromMs || gap.toMs <= fromMs) return [gap];
  const parts: WriteGap[] = [
    { ...gap, toMs: fromMs, end: "pause" },
    { ...gap, fromMs: toMs },
  ];
  return parts
    .filter((part) => lengthMsOf(part) > 0)
    .map((part) => ({ ...part, provenMs: gap.provenMs - lengthMsOf(gap) + lengthMsOf(part) }));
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

function violationOf(gap: WriteGap, impact: FaultImpact | undefined, limit: string): Violation {
  const length = `${gap.end === "never" ? "the last " : ""}${Math.round(lengthMsOf(gap))} ms`;
  const text = `${momentText(impact)}, no write was acknowledged for ${length}; the limit is ${limit}`;
  return { rule: name, text, calls: [], watches: [], atMs: Math.max(gap.toMs, impact?.atMs ?? 0) };
}
