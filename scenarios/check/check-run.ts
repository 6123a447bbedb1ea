/*
 * Runs the checks of a plan on the history of its run. The simulator, the drill and `faultline check` all use this
 * function and this budget, so that a history has the same verdict everywhere.
 */
import { compileHistory } from "../history/compile-history.ts";
import type { HistoryEvent } from "../history/history.ts";
import type { Plan } from "../plan/plan.ts";
import { withExpectedViolation } from "./expected-violation.ts";
import { withMergeRemedy } from "./guarantees/convergence.ts";
import { withLostWritesFirst } from "./guarantees/lost-writes.ts";
import { checksOfPlan, checksOfSettings } from "./of-plan.ts";
import type { CheckBudget, CheckResult } from "./verdict.ts";

/** Steps that one check may spend on the history of one run: about five seconds of one core. */
export const runBudget: CheckBudget = { steps: 5_000_000 };

/** For the many beginnings of histories that shrinking checks. A whole run confirms their result with the full budget. */
export const prefixBudget: CheckBudget = { steps: 20_000 };

/** @throws when the plan names a check that does not exist */
export function checkRun(
  history: readonly HistoryEvent[],
  plan: Plan,
  budget: CheckBudget = runBudget,
): readonly CheckResult[] {
  // A store that orders its writes merges none.
  const mayMerge = !plan.checks.includes("linearizable") && !plan.checks.includes("convergence");
  const results = checksOfPlan(plan)
    .map((check) => check.check(history, budget))
    .map((it) =>
      mayMerge && it.name === "durable" && it.verdict === "violated"
        ? withMergeRemedy(it, compileHistory(history))
        : it,
    );
  return withExpectedViolation(withLostWritesFirst(results), plan.meant);
}

/**
 * For a run of Faultline's simulated core, whose history has all automatic compactions and alarms. It adds the checks of the
 * members' settings. The plan does not promise an occasion for those, so only their violations count.
 */
export function checkRunOfCore(
  history: readonly HistoryEvent[],
  plan: Plan,
  budget: CheckBudget = runBudget,
): readonly CheckResult[] {
  const ofSettings = checksOfPlan(plan, checksOfSettings(plan)).map((check) => check.check(history, budget));
  return [...checkRun(history, plan, budget), ...ofSettings.filter(({ verdict }) => verdict === "violated")];
}
