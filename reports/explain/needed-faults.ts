/*
 * Says what a run proves about the faults that its violation needs.
 */
import { counted } from "../../core/text.ts";
import type { Violation } from "../../scenarios/check/verdict.ts";
import type { HistoryEvent } from "../../scenarios/history/history.ts";
import { madeFaults } from "../../scenarios/history/made-faults.ts";
import { isRepairName } from "../../scenarios/plan/faults/faults.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import type { StoryStep } from "../../scenarios/verdict/run-result.ts";
import { amountText } from "../host/html.ts";

/**
 * Undefined unless the violation came before the first fault. The history alone cannot show that. It has an operation only
 * at its end, and lacks the faults of exercises and the pauses that the check `majority` makes after a healing.
 *
 * @param plan its faults have the times of the history
 */
export function noFaultText(violation: Violation, history: readonly HistoryEvent[], plan: Plan): string | undefined {
  const endMs = endMsOf(violation, history);
  const hasEnded = history.some((it) => it.type === "life" && it.event === "ended" && !it.byItself && it.atMs < endMs);
  const due = plan.faults.flatMap(({ atMs, fault }) => (atMs <= endMs ? fault.fault : []));
  const hasHealed = history.some((it) => it.type === "fault" && it.fault === "healAll" && it.atMs <= endMs);
  const hasUnrecorded = plan.exercises !== undefined || (hasHealed && plan.audits?.includes("majority") === true);
  if (hasEnded || hasUnrecorded || !due.every(isRepairName)) return undefined;
  if (faultTimesOf(history).some((atMs) => atMs <= endMs)) return undefined;
  if (plan.link.lossPpm > 0) return "No fault was injected before the violation, but the links lose some packets.";
  return "No fault is needed: none was injected before the violation.";
}

/** For a loss in a run that is not shrunk. Undefined if the steps have each fault between the write and its read. */
export function laterFaultsText(
  violation: Violation,
  history: readonly HistoryEvent[],
  steps: readonly StoryStep[],
): string | undefined {
  const told = steps.filter(({ kind }) => kind === "fault").map(({ atMs }) => atMs);
  const write = history.filter((it) => it.type === "call").find(({ id }) => id === violation.calls[0]);
  if (write === undefined) return undefined;
  const endMs = endMsOf(violation, history);
  const { length } = faultTimesOf(history).filter((ms) => write.atMs <= ms && ms <= endMs && !told.includes(ms));
  return length === 0
    ? undefined
    : `The steps leave out ${amountText(length, "later fault")}, which may be the reason instead.`;
}

/** Undefined if the steps leave out none. */
export const otherFaultsText = ({ length }: readonly StoryStep[]): string | undefined =>
  length === 0
    ? undefined
    : `The steps leave out ${counted(length, "other fault or repair", "other faults and repairs")}.`;

const faultTimesOf = (history: readonly HistoryEvent[]): number[] =>
  madeFaults(history).flatMap(({ fault, atMs }) => (isRepairName(fault) ? [] : atMs));

/** Infinite if the violation has no moment. A call of a violation about one node or a watch may be far older than that. */
function endMsOf({ calls, watches, member, atMs, endedAtMs }: Violation, history: readonly HistoryEvent[]): number {
  const isOfCalls = member === undefined && watches.length === 0 && calls.length > 1;
  const last = history.filter((it) => it.type === "return").findLast(({ id }) => isOfCalls && calls.includes(id));
  return endedAtMs ?? atMs ?? last?.atMs ?? Infinity;
}
