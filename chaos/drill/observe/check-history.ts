/*
 * Checks the history of a run on real processes in a thread of its own. A long history takes seconds. Meanwhile this
 * thread must drive the other clusters of a search, and react to Ctrl-C.
 */
import type { checkRun } from "../../../scenarios/check/check-run.ts";
import { type CheckResult, unknownResult } from "../../../scenarios/check/verdict.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { isTimeUp } from "../../../scenarios/run/time-up.ts";
import { callWithHistory } from "./history-thread.ts";

/** The time for the check of a run that the time limit has ended. */
const lastCheckMs = 4_000;

/** @param signal if it aborts during the check, every verdict is unknown. A run that it ended earlier is still checked */
export async function checkHistory(
  history: readonly HistoryEvent[],
  plan: Plan,
  signal: AbortSignal,
): Promise<readonly CheckResult[]> {
  const stop = isTimeUp(signal) ? AbortSignal.timeout(lastCheckMs) : signal;
  const wasAborted = stop.aborted;
  return callWithHistory<typeof checkRun>("check-worker", [history, plan], stop).catch((error: unknown) => {
    if (stop.aborted === wasAborted) throw error;
    const detail = `${isTimeUp(signal) ? "the time limit" : "Ctrl-C"} stopped the check; faultline check repeats it from the directory of the run`;
    return plan.checks.map((name) => unknownResult(name, 0, detail));
  });
}
