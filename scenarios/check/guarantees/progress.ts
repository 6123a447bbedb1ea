/*
 * Checks that a write is acknowledged within a time limit after healing. The result is unknown if the run ended earlier
 * or no client tried to write.
 */

import { answerWrote, mayWrite } from "../../history/operations.ts";
import type { CheckContext } from "../context.ts";
import { type CheckResult, resultOf, unknownResult, type Violation } from "../verdict.ts";

export function checkProgress(context: CheckContext): CheckResult {
  const name = "progress";
  const boundMs = context.options.progressBoundMs;
  const { clusterEvents } = context.history;
  const phase = clusterEvents.find(({ event }) => event.type === "phase" && event.phase === "liveness")?.event;
  if (phase?.type !== "phase") return resultOf(name, [], 0, "no liveness phase");
  const beganMs = phase.atMs;
  let tried = 0;
  let firstMs = Number.POSITIVE_INFINITY;
  const waiting: number[] = [];
  for (const op of context.history.ops) {
    if (!mayWrite(op.step) || op.callMs > beganMs + boundMs) continue;
    if (op.retMs >= 0 && op.retMs < beganMs) continue;
    tried++;
    const acknowledged = op.answer !== undefined && answerWrote(op.answer) !== false;
    if (acknowledged) firstMs = Math.min(firstMs, op.retMs);
    else waiting.push(op.id);
  }
  if (firstMs <= beganMs + boundMs) {
    return resultOf(name, [], tried, `a write was acknowledged ${Math.round(firstMs - beganMs)} ms after healing`);
  }
  const last = context.events.at(-1);
  const endMs = last === undefined || last.type === "meta" ? 0 : last.atMs;
  const unknown = (detail: string): CheckResult => unknownResult(name, tried, detail);
  if (tried === 0) return unknown("no client tried to write in the liveness phase");
  if (endMs < beganMs + boundMs)
    return unknown(`the run ended ${Math.round(endMs - beganMs)} ms after healing, before the time limit`);
  const late =
    firstMs === Number.POSITIVE_INFINITY
      ? "none was acknowledged"
      : `the first was acknowledged after ${firstMs - beganMs} ms`;
  const violation: Violation = {
    rule: "no-progress",
    text: `expected an acknowledged write within ${boundMs} ms after healing; of ${tried} attempts ${late}`,
    calls: waiting.slice(0, 5),
    watches: [],
  };
  return resultOf(name, [violation], tried, "");
}
