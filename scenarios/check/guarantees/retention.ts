/*
 * Checks automatic compaction against its retention setting: either the newest revisions, or the state of a period ago,
 * must stay readable. The history contains each automatic compaction with its setting. The order of writes tells which
 * revision was current at which time, so the check requires a verified order.
 */

import { counted } from "../../../core/text.ts";
import type { AutoCompactionEvent } from "../../history/history.ts";
import type { Op } from "../../history/operations.ts";
import { harmOfFault } from "../../plan/faults/faults.ts";
import type { CheckContext } from "../context.ts";
import { type CheckResult, resultOf, unorderedResult, type Violation, violationBy } from "../verdict.ts";

export function checkRetention(context: CheckContext): CheckResult {
  const violations: Violation[] = [];
  let judged = 0;
  let clockFault = false;
  for (const { at, event } of context.history.clusterEvents) {
    if (event.type === "fault" && harmOfFault(event.fault)?.clock) clockFault = true;
    if (event.type !== "autoCompaction") continue;
    if (event.retention.mode === "periodic" && clockFault) continue;
    judged += 1;
    const violation = violationOf(context, event, at);
    if (violation !== undefined) violations.push(violation);
  }
  if (judged === 0) return resultOf("retention", [], 0, "there was no automatic compaction");
  if (violations.length === 0 && !context.log.exact) return unorderedResult("retention", judged, "compactions");
  return resultOf(
    "retention",
    violations,
    judged,
    `${counted(judged, "automatic compaction")} kept the protected revisions`,
  );
}

function violationOf(context: CheckContext, event: AutoCompactionEvent, at: number): Violation | undefined {
  const { retention, revision, member, atMs } = event;
  const asked = `${member} requested at ${atMs} ms a compaction to revision ${revision}`;
  if (retention.mode === "revision") {
    const newest = revision + retention.revisions;
    const what = `its setting protects the newest ${counted(retention.revisions, "revision")}`;
    if (context.log.exact && newest > context.log.maxRevision) {
      return wrong(`${asked}; ${what}, but revision ${newest} never existed`);
    }
    const op = lastWriteUpTo(context, newest);
    if (op === undefined || op.call < at) return undefined;
    return wrong(`${asked}; ${what}, but call ${op.id} wrote revision ${op.revision} only later`, op);
  }
  const op = lastWriteUpTo(context, revision);
  const beganMs = atMs - retention.periodMs;
  if (op === undefined || op.callMs <= beganMs) return undefined;
  return wrong(
    `${asked}; its setting protects the state of ${retention.periodMs} ms before, but call ${op.id}, which wrote revision ${op.revision}, was sent only at ${op.callMs} ms`,
    op,
  );
}

/**
 * Returns the writer of that revision or, if it is unknown, of the newest earlier revision with a known writer, which
 * was written no later.
 */
function lastWriteUpTo({ log }: CheckContext, revision: number): Op | undefined {
  for (let at = Math.min(revision, log.entries.length - 1); at > 0; at--) {
    const op = log.entries[at]?.op;
    if (op !== undefined) return op;
  }
  return undefined;
}

const wrong = (text: string, ...calls: Op[]): Violation => violationBy("retention-broken", text, ...calls);
