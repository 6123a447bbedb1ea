/*
 * Checks that a write is acknowledged within a time limit after healing. The limit begins when the repairs are done. The
 * result is unknown if the run ended earlier or no client tried to write.
 *
 * In the histories of earlier releases, simulated clients stop at the first write after the fault phase, even during the
 * repairs. Only there does such a write count.
 */

import { counted } from "../../../core/text.ts";
import { isFinalHealing } from "../../history/made-faults.ts";
import { answerWrote, mayWrite, unreported } from "../../history/operations.ts";
import { isStoreWrite } from "../../workloads/index.ts";
import type { CheckContext } from "../context.ts";
import { type CheckResult, lackingResult, resultOf, unknownResult, type Violation } from "../verdict.ts";

export function checkProgress(context: CheckContext): CheckResult {
  const name = "progress";
  const boundMs = context.options.progressBoundMs;
  const { clusterEvents } = context.history;
  const phase = clusterEvents.find(({ event }) => event.type === "phase" && event.phase === "liveness")?.event;
  if (phase?.type !== "phase") return resultOf(name, [], 0, "no liveness phase");
  const faults = context.events.filter((event) => event.type === "fault");
  const [meta] = context.events;
  const isDrill = meta?.type === "meta" && meta.world === "real";
  const heals = faults.filter(({ fault, atMs }) => (fault === "healAll" || fault === "healCore") && atMs >= phase.atMs);
  const healing = isDrill ? heals.find(isFinalHealing) : heals[0];
  const beganMs = healing?.atMs ?? phase.atMs;
  let tried = 0;
  let hasEarlyWrite = false;
  let firstMs = Number.POSITIVE_INFINITY;
  const waiting: number[] = [];
  for (const op of context.history.ops) {
    if (!(mayWrite(op.step) || isStoreWrite(op.step.source)) || op.callMs > beganMs + boundMs) continue;
    if (op.retMs >= 0 && op.retMs < phase.atMs) continue;
    // A store may answer the delete of a missing key without a write, so this answer is neither progress nor a failure.
    if (op.answer?.op === "deleteRange" && op.answer.deleted === unreported) continue;
    tried++;
    const acknowledged = op.answer !== undefined && answerWrote(op.answer) !== false;
    if (!acknowledged) waiting.push(op.id);
    else if (op.retMs < beganMs) hasEarlyWrite = true;
    else firstMs = Math.min(firstMs, op.retMs);
  }
  const unknown = (detail: string): CheckResult => unknownResult(name, tried, detail);
  if (tried === 0) return lackingResult(name, "no client tried to write in the liveness phase");
  const isInTime = firstMs <= beganMs + boundMs;
  // The steps of a runbook repair their own faults, which are in no plan.
  if (isDrill && healing === undefined && faults.some(({ planned }) => planned !== undefined || !isInTime))
    return unknown("the run ended before its faults were repaired");
  if (isInTime)
    return resultOf(name, [], tried, `a write was acknowledged ${Math.round(firstMs - beganMs)} ms after healing`);
  if (hasEarlyWrite) {
    const early = "a write was acknowledged after the fault phase, but before the repairs were done";
    // The clients of earlier releases stopped at such a write.
    const wentOn = context.history.ops.some(
      ({ id, callMs }) => callMs >= beganMs + boundMs / 4 && waiting.includes(id),
    );
    if (!wentOn && !isDrill) return resultOf(name, [], tried, early);
    if (!wentOn) return lackingResult(name, `${early}, and the clients stopped too early; repeat the drill`);
  }
  const last = context.events.at(-1);
  const endMs = last === undefined || last.type === "meta" ? 0 : last.atMs;
  if (endMs < beganMs + boundMs)
    return unknown(`the run ended ${Math.round(endMs - beganMs)} ms after healing, before the time limit`);
  const late =
    firstMs === Number.POSITIVE_INFINITY
      ? `none was acknowledged${hasEarlyWrite ? " after the repairs" : ""}`
      : `the first was acknowledged after ${Math.round(firstMs - beganMs)} ms`;
  const violation: Violation = {
    rule: "no-progress",
    text: `expected an acknowledged write within ${boundMs} ms after healing; of ${counted(tried, "attempt")} ${late}`,
    calls: waiting.slice(0, 5),
    watches: [],
  };
  return resultOf(name, [violation], tried, "");
}
