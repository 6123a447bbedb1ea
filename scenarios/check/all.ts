/*
 * All checks. Checks created by one call share what they derive from a history, so that linearizability is decided only
 * once for a run.
 */

import type { HistoryEvent } from "../history/history.ts";
import { type CheckName, checkNames, isCheckName } from "../plan/checks.ts";
import { byStoreCheck } from "../workloads/index.ts";
import { CheckContext, type CheckOptions, defaultCheckOptions } from "./context.ts";
import { requireEvidence } from "./evidence.ts";
import { checkConvergence } from "./guarantees/convergence.ts";
import { checkCorruption } from "./guarantees/corruption.ts";
import { checkDurable } from "./guarantees/durable.ts";
import { checkLeases } from "./guarantees/leases.ts";
import { checkLinearizable } from "./guarantees/linearizable.ts";
import { checkLocks } from "./guarantees/locks.ts";
import { checkProgress } from "./guarantees/progress.ts";
import { checkDurableValues, checkStaleValues } from "./guarantees/registers.ts";
import { checkReplicas } from "./guarantees/replicas.ts";
import { checkRetention } from "./guarantees/retention.ts";
import { checkRights } from "./guarantees/rights.ts";
import { checkSerializable } from "./guarantees/serializable.ts";
import { checkWatches } from "./guarantees/watch.ts";
import type { Check, CheckBudget, CheckResult } from "./verdict.ts";
import { resultOfJudgement } from "./verdict.ts";
import { callsOf } from "./workload-calls.ts";

export type { CheckOptions } from "./context.ts";

interface CheckDefinition {
  readonly meaning: string;
  readonly run: (context: CheckContext) => CheckResult;
}

const definitions: { readonly [Name in CheckName]: CheckDefinition } = {
  linearizable: {
    meaning: "All answers, including their revisions, fit one order of operations that respects real time.",
    run: checkLinearizable,
  },
  watch: {
    meaning:
      "Watches deliver every matching change exactly once, in order, whole revisions at a time, and nothing else.",
    run: checkWatches,
  },
  leases: {
    meaning:
      "No lease ends before its time to live, outlasts it by more than the allowed delay, or is renewed after its end.",
    run: checkLeases,
  },
  serializable: {
    meaning:
      "A serializable read returns the state at the revision it reports, and no member goes back to older revisions.",
    run: (context) => (context.history.revisioned ? checkSerializable(context) : checkStaleValues(context.history)),
  },
  replicas: {
    meaning: "Members with the same revision have the same hash, and all members end at the same revision.",
    run: checkReplicas,
  },
  durable: {
    meaning: "Every acknowledged write is in a last read of its key, unless a later write replaced it.",
    run: (context) => (context.history.revisioned ? checkDurable(context) : checkDurableValues(context.history)),
  },
  progress: {
    meaning: "A write is acknowledged within the time limit after healing.",
    run: checkProgress,
  },
  locks: {
    meaning: "No two clients hold the same lock at once: the fencing revision of its holders never falls.",
    run: checkLocks,
  },
  rights: {
    meaning:
      "Writes and linearizable reads of keys obey the user's permissions, and accept no token of an earlier password.",
    run: checkRights,
  },
  retention: {
    meaning: "Automatic compaction keeps the history that its retention setting protects.",
    run: checkRetention,
  },
  corruption: {
    meaning:
      "The CORRUPT alarm is raised for every member whose data changed and for no other, and no write is accepted after it.",
    run: checkCorruption,
  },
  convergence: {
    meaning:
      "All nodes end with the same value of a key, and no acknowledged write gives way to nothing or to a value that it had seen.",
    run: ({ history }) => checkConvergence(history),
  },
  ...byStoreCheck((workload) => ({
    meaning: workload.texts.meaning,
    run: ({ history, budget }: CheckContext) =>
      resultOfJudgement(workload.name, workload.check(callsOf(history, workload), budget.steps)),
  })),
};

/** Returns all checks in a fixed order. They share derived data. */
export function allChecks(options: CheckOptions = {}): readonly Check[] {
  return checksByNames(checkNames, options) ?? [];
}

/** Returns checks that share derived data, or undefined if a name is unknown. */
export function checksByNames(names: readonly string[], options: CheckOptions = {}): readonly Check[] | undefined {
  const complete = { ...defaultCheckOptions, ...options };
  let shared: CheckContext | undefined;
  let length = -1;
  const contextOf = (history: readonly HistoryEvent[], budget: CheckBudget): CheckContext => {
    const fits = shared?.events === history && length === history.length && shared.budget.steps === budget.steps;
    if (shared === undefined || !fits) {
      shared = new CheckContext(history, complete, budget);
      length = history.length;
    }
    return shared;
  };
  const checks: Check[] = [];
  for (const name of names) {
    if (!isCheckName(name)) return undefined;
    const definition = definitions[name];
    checks.push({
      name,
      meaning: definition.meaning,
      check: (history, budget) => {
        const context = contextOf(history, budget);
        return requireEvidence(name, definition.run(context), context.history);
      },
    });
  }
  return checks;
}
