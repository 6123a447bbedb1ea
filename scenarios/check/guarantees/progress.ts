/*
 * Checks that a write is acknowledged within a time limit after healing. The limit begins when the repairs are done. The
 * result is unknown if the run ended earlier or no client tried to write.
 */

import { counted } from "../../../core/text.ts";
import { answerWrote, mayWrite, unreported } from "../../history/operations.ts";
import { isStoreWrite } from "../../workload/index.ts";
import type { CheckContext } from "../context.ts";
import { type CheckResult, lackingResult, resultOf, unknownResult, type Violation } from "../verdict.ts";

export function checkProgress(context: CheckContext): CheckResult {
  const name = "progress";
  const boundMs = context.options.progressBoundMs;
  const { clusterEvents } = context.history;
  const phase = clusterEvents.find(({ event }) => event.type === "phase" && event.phase === "liveness")?.event;
  if (phase?.type !== "phase") return resultOf(name, [], 0, "no liveness phase");
  const faults = context.events.filter((event) => event.type === "fault");
  const healing = faults.find(({ fault, atMs }) => (fault === "healAll" || fault === "healCore") && atMs >= phase.atMs);
  const beganMs = healing?.atMs ?? phase.atMs;
  let tried = 0;
  let firstMs = Number.POSITIVE_INFINITY;
  const waiting: number[] = [];
  for (const op of context.history.ops) {
    if (!(mayWrite(op.step) || isStoreWrite(op.step.source)) || op.callMs > beganMs + boundMs) continue;
    if (op.retMs >= 0 && op.retMs < phase.atMs) continue;
    // A store may answer the delete of a missing key without a write, so this answer is neither progress nor a failure.
    if (op.answer?.op === "deleteRange" && op.answer.deleted === unreported) continue;
    tried++;
    const acknowledged = op.answer !== undefined && answerWrote(op.answer) !== false;
    if (acknowledged) firstMs = Math.min(firstMs, op.retMs);
    else waiting.push(op.id);
  }
  if (firstMs <= beganMs + boundMs) {
    return resultOf(
      name,
      [],
      tried,
      `a write was acknowledged ${Math.round(Math.max(0, firstMs - beganMs))} ms after healing`,
    );
  }
  const last = context.events.at(-1);
  const endMs = last === undefined || last.type === "meta" ? 0 : last.atMs;
  const unknown = (detail: string): CheckResult => unknownResult(name, tried, detail);
  if (tried === 0) return lackingResult(name, "no client tried to write in the liveness phase");
  const [meta] = context.events;
  if (healing === undefined && faults.length > 0 && meta?.type === "meta" && meta.world === "real") {
    return unknown("the run ended before its faults were repaired");
  }
  if (endMs < beganMs + boundMs)
    return unknown(`the run ended ${Math.round(endMs - beganMs)} ms after healing, before the time limit`);
  const late =
    firstMs === Number.POSITIVE_INFINITY
      ? "none was acknowledged"
      : `the first was acknowledged after ${firstMs - beganMs} ms`;
  const violation: Violation = {
    rule: "no-progress",
    text: `expected an acknowledged write within ${boundMs} ms after healing; of ${counted(tried, "attempt")} ${late}`,
    calls: waiting.slice(0, 5),
    watches: [],
  };
  return resultOf(name, [violation], tried, "");
}
