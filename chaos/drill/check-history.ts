/*
 * Checks the history of a run on real processes. A long history takes seconds, so Ctrl-C must be able to stop this.
 */
import { unlessInterrupted } from "../../reports/interruptible.ts";
import { checkRun } from "../../scenarios/check/check-run.ts";
import { type CheckResult, unknownResult } from "../../scenarios/check/verdict.ts";
import type { HistoryEvent } from "../../scenarios/history/history.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";

/** After Ctrl-C, the verdict of every check is unknown. */
export async function checkUntilInterrupted(
  history: readonly HistoryEvent[],
  plan: Plan,
): Promise<readonly CheckResult[]> {
  const results = await unlessInterrupted(() => checkRun(history, plan));
  const detail = "Ctrl-C stopped the check; faultline check repeats it from the directory of the run";
  return results ?? plan.checks.map((name) => unknownResult(name, 0, detail));
}
