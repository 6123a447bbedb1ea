/*
 * Checks that learners catch up. A learner refuses the final reads, so only its status shows how far it is.
 */
import { setTimeout as pause } from "node:timers/promises";
import { type CheckResult, resultOf, type Violation } from "../../../scenarios/check/verdict.ts";
import { stepBoundMs } from "../../../scenarios/run/session/final.ts";
import type { Cluster } from "../members/cluster.ts";

/** As for a final read. */
const catchUpMs = stepBoundMs;
const askEveryMs = 100;
const askTimeoutMs = 1_000;

/**
 * Call this after everything is healed. Returns the check `learners`, or nothing if no learner runs.
 *
 * @param revision the newest that a client has seen
 */
export async function checkLearners(cluster: Cluster, revision: number, signal: AbortSignal): Promise<CheckResult[]> {
  const isRunningLearner = (name: string): boolean => cluster.isLearner(name) && cluster.stateOf(name) === "running";
  const learners = cluster.names.filter(isRunningLearner);
  const untilMs = performance.now() + catchUpMs;
  const check = async (name: string): Promise<Violation[]> => {
    for (; !signal.aborted && isRunningLearner(name); await pause(askEveryMs)) {
      const status = await cluster.status(cluster.names.indexOf(name), askTimeoutMs);
      if (status !== undefined && status.revision >= revision) break;
      if (performance.now() < untilMs) continue;
      const state = status === undefined ? "does not answer" : `is at revision ${status.revision}`;
      const text = `the learner ${name} ${state}; expected revision ${revision} within ${catchUpMs} ms`;
      return [{ rule: "learner-behind", text, calls: [], watches: [] }];
    }
    return [];
  };
  const violations = (await Promise.all(learners.map(check))).flat();
  if (learners.length === 0 || signal.aborted) return [];
  return [resultOf("learners", violations, learners.length, `every learner reached revision ${revision}`)];
}
