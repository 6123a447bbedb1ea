/*
 * Checks the history of a run on real processes in a thread of its own. A long history takes seconds. Meanwhile this
 * thread must drive the other clusters of a search, and react to Ctrl-C.
 */
import { type CheckResult, unknownResult } from "../../../scenarios/check/verdict.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { Thread } from "../../cluster/thread.ts";
import type { Checker } from "./check-worker.ts";

/** Copying so many events blocks this thread for a few milliseconds. */
const eventsPerMessage = 500;

export async function sendHistory(
  history: readonly HistoryEvent[],
  append: (events: readonly HistoryEvent[]) => Promise<void>,
): Promise<void> {
  for (let at = 0; at < history.length; at += eventsPerMessage) await append(history.slice(at, at + eventsPerMessage));
}

/** @param signal if it aborts during the check, every verdict is unknown. A run that it ended earlier is still checked */
export async function checkHistory(
  history: readonly HistoryEvent[],
  plan: Plan,
  signal: AbortSignal,
): Promise<readonly CheckResult[]> {
  const thread = new Thread<Checker>("check-worker");
  let isStopped = false;
  const stop = (): void => {
    isStopped = true;
    void thread.close();
  };
  signal.addEventListener("abort", stop);
  try {
    await sendHistory(history, (events) => thread.call("append", events));
    return await thread.call("check", plan);
  } catch (error) {
    if (!isStopped) throw error;
    const detail = "Ctrl-C stopped the check; faultline check repeats it from the directory of the run";
    return plan.checks.map((name) => unknownResult(name, 0, detail));
  } finally {
    signal.removeEventListener("abort", stop);
    await thread.close();
  }
}
