/*
 * Checks watches. watch-reader.ts has the rules, and linearizable/fit-order.ts selects the log if several orders are
 * legal.
 */
import { counted } from "../../../core/text.ts";
import type { CheckContext } from "../context.ts";
import { type CheckResult, resultOf, unknownResult } from "../verdict.ts";

export function checkWatches(context: CheckContext): CheckResult {
  if (context.history.watches.length === 0) return resultOf("watch", [], 0, "no watches");
  const { history, log, fit } = context;
  const { violations, events } = fit.watches;
  if (violations.length === 0 && fit.watchesUnsettled) {
    const detail = "the events contradict the order that was found, and the search for another one reached its limit";
    return { ...unknownResult("watch", events, detail), isOutOfSteps: true };
  }
  const against = log.exact ? "the complete log" : "what answered writes report (there is no verified order)";
  return resultOf(
    "watch",
    violations,
    events,
    `${counted(events, "event")} of ${counted(history.watches.length, "watch", "watches")} ${events === 1 ? "matches" : "match"} ${against}`,
  );
}
