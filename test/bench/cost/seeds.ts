/*
 * Runs consecutive seeds of a small scope or a scenario with all checks, in batches as a long campaign does.
 * bundled-seeds.ts loads this file.
 */

import { testedTooLittle } from "../../../scenarios/verdict/command-verdict.ts";
import { defaultMode } from "../../../sim/scopes/scope.ts";
import { clusterBatchRunsMax } from "../../../sim/search/seed-batches.ts";
import { type RunTask, runOnCore } from "../../../sim/search/worker.ts";

/** @returns the number of events */
export function runSeeds(name: string, seeds: { readonly after: number; readonly runs: number }): number {
  const scope = name === "raft" || name === "store" ? name : "cluster";
  const taskOf = (run: number): RunTask => ({ scope, scenario: name, seed: seeds.after + run + 1, variations: [] });
  let events = 0;
  for (let done = 0; done < seeds.runs; done += clusterBatchRunsMax) {
    const length = Math.min(clusterBatchRunsMax, seeds.runs - done);
    const outcomes = runOnCore({ tasks: Array.from({ length }, (_, run) => taskOf(done + run)), mode: defaultMode });
    if ("usageError" in outcomes) throw new Error(outcomes.usageError);
    for (const { result } of outcomes) {
      // A run tests too little if its only fault never happens, for example. `faultline sim` accepts that too.
      if (result.verdict !== "holds" && !testedTooLittle(result))
        throw new Error(`seed ${result.seed} of ${name} does not hold`);
      events += result.events ?? 0;
    }
  }
  return events;
}
