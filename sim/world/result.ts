/*
 * Checks a world whose run has ended.
 */

import { checkRun, prefixBudget } from "../../scenarios/check/check-run.ts";
import { type CheckResult, runCompleteCheck, unknownResult } from "../../scenarios/check/verdict.ts";
import { mayBeData, precedesExcess, resultsOfExcess } from "../../scenarios/run/budget/excess.ts";
import { withHistoryCalls } from "../../scenarios/targets/folder/history/steps.ts";
import type { RunResult } from "../../scenarios/verdict/run-result.ts";
import type { Untested } from "../../scenarios/verdict/untested.ts";
import { isFaultless } from "./limits.ts";
import type { GuestWorld } from "./world.ts";

export function resultOfWorld(world: GuestWorld): Omit<RunResult, "wallMs"> {
  const { run, server, ending, obstacle = "the run ended early" } = world;
  const { target, tested } = server.origin;
  const met = world.budgets.excess;
  // The check `leaks` repeats the plan many times, and says itself that it has met a limit.
  const excess = met && run.isComplete && mayBeData(met) && world.leaks?.hasRepeated ? undefined : met;
  // A script can also leave the simulation during the checks after its plan.
  const hasEscaped = world.isInProcess && world.obstacle !== undefined && met === undefined;
  const incomplete = run.isComplete && !hasEscaped ? [] : [unknownResult(runCompleteCheck, 0, obstacle)];
  const checked = run.result({
    ofHistory: checksOfHistory(world),
    ofWorld: excess === undefined ? incomplete : resultsOfExcess(excess),
    // The excess is the reason for a lack of evidence, so the advice of such a check would mislead.
    revise: (checks) => checks.filter(({ lacksEvidence }) => !excess || run.isComplete || !lacksEvidence),
    untested: refusedFileCallsOf(world),
    blockedIn: world.blockedIn,
    installedSnapshots: world.installedSnapshots,
  });
  const needing = {
    ...checked,
    ...(world.unmetNeed && checked.verdict === "unknown" && { unmetNeed: world.unmetNeed }),
  };
  const result = server.absences?.judge(needing, world.obstacle) ?? needing;
  const { digest, events, atMs } = ending;
  const largeBudgets = isFaultless(world.plan) ? world.budgets.demanded : [];
  return {
    ...result,
    ...(largeBudgets.length > 0 && { baseline: { ...result.baseline, largeBudgets } }),
    ...server.filesRead?.(),
    ...(server.storyOf &&
      result.verdict === "violated" && { story: withHistoryCalls(server.storyOf(result.history), result) }),
    ...(server.snapshots?.length && result.verdict === "violated" ? { snapshots: server.snapshots } : {}),
    ...(server.messages && result.verdict === "violated" && { messageHits: server.messages.hits }),
    world: "sim",
    target,
    tested,
    digest,
    ...(!world.trace?.isForResult && { logLines: world.runLog.lines }),
    events,
    simulatedMs: Math.floor(atMs),
  };
}

/**
 * The history of an incomplete run lacks answers that could not arrive any more, so it is not checked. A run that was only
 * stopped at `untilMs` or by a budget keeps the violations that it has shown so far.
 */
function checksOfHistory({ plan, run, isStopped, obstacle, budgets }: GuestWorld): readonly CheckResult[] {
  const { history } = run.recorder;
  if (run.isComplete) return checkRun(history, plan);
  if (budgets.isExceeded && run.hasBegun) return checkRun(history, plan).filter(precedesExcess);
  const soFar = isStopped && obstacle === undefined ? checkRun(history, plan, prefixBudget) : [];
  return soFar.filter(({ verdict }) => verdict === "violated");
}

/** Only for the programs of a store file or a folder. */
function refusedFileCallsOf({ server }: GuestWorld): Untested[] {
  const nodes = server.store === undefined && server.ownLoad === undefined ? [] : server.nodes;
  const reason =
    "the simulator refuses this call, so the code that follows its success has not run; a drill may run it";
  const names = new Set(nodes.flatMap((node) => [...node.refusedFileCalls]));
  return Array.from(names, (name) => ({ kind: "call", name, reason, isLasting: true }));
}
