/*
 * Checks serializable reads. Each returns the state at the revision it reports, which may be old but must exist
 * already. Within one incarnation, a member never goes back to an older revision.
 */
import { counted } from "../../../core/text.ts";
import type { HistoryEvent } from "../../history/history.ts";
import { opText } from "../../history/operation-text.ts";
import type { Op } from "../../history/operations.ts";
import type { CheckContext } from "../context.ts";
import { staleReadsOf } from "../stale-reads.ts";
import { type CheckResult, resultOf, unknownResult, unorderedResult, type Violation, violationBy } from "../verdict.ts";

export function checkSerializable(context: CheckContext): CheckResult {
  const reads = staleReadsOf(context.history);
  if (reads.length === 0) return resultOf("serializable", [], 0, "no serializable reads");
  const { log } = context;
  const violations = readsThatGoBack(context);
  if (log.past === undefined) {
    if (violations.length > 0) return resultOf("serializable", violations, reads.length, "");
    return unorderedResult("serializable", reads.length, "reads");
  }
  violations.push(...context.fit.wrongReads);
  if (violations.length === 0 && context.fit.readsUnsettled) {
    const detail =
      "the reads contradict the order that was found, and the search for another one reached its limit; a watch on all keys would settle it";
    return { ...unknownResult("serializable", reads.length, detail), isOutOfSteps: true };
  }
  return resultOf(
    "serializable",
    violations,
    reads.length,
    counted(
      reads.length,
      "read matches the state at the revision it reports",
      "reads match the state at the revision they report",
    ),
  );
}

/**
 * Finds reads that go back. Requires recorded starts and stops of processes, because a restarted member may return to
 * an older state.
 */
function readsThatGoBack({ events, history }: CheckContext): Violation[] {
  const violations: Violation[] = [];
  if (!history.clusterEvents.some(({ event }) => event.type === "life")) return violations;
  const byPosition = new Array<Op | undefined>(events.length).fill(undefined);
  for (const op of history.ops) {
    if (op.outcome !== "ok" || op.role === "observation" || op.revision <= 0) continue;
    byPosition[op.call] = op;
    byPosition[op.ret] = op;
  }
  const floors = new Map<string, Op>();
  const incarnations = new Map<string, number>();
  /** By the index of the operation. */
  const atCall: { readonly floor: Op | undefined; readonly incarnation: number }[] = [];
  for (let at = 0; at < events.length; at++) {
    const event = events[at] as HistoryEvent;
    if (event.type === "life") {
      floors.delete(event.member);
      incarnations.set(event.member, (incarnations.get(event.member) ?? 0) + 1);
    }
    const op = byPosition[at];
    if (op === undefined) continue;
    const incarnation = incarnations.get(op.member) ?? 0;
    if (at === op.call) {
      atCall[op.index] = { floor: floors.get(op.member), incarnation };
      continue;
    }
    const before = atCall[op.index];
    if (before?.incarnation !== incarnation) continue;
    const known = floors.get(op.member);
    if (known === undefined || known.revision < op.revision) floors.set(op.member, op);
    const { floor } = before;
    if (op.role !== "read" || floor === undefined || op.revision >= floor.revision) continue;
    const text = `${opText(op)} at ${op.member} reports revision ${op.revision}, although ${opText(floor)} had already reported ${floor.revision} at this member`;
    violations.push(violationBy("serializable-back", text, floor, op));
  }
  return violations;
}
