/*
 * Runs consecutive seeds of a small scope or a scenario, with all checks. bundled-seeds.ts loads this file.
 */
import { scenarioNamed } from "../../../scenarios/index.ts";
import { planOf, runPlan } from "../../../sim/runner.ts";
import { runSeed } from "../../../sim/steps/run-steps.ts";
import { smallScopes } from "../../../sim/steps/scopes.ts";

/** @returns the number of events */
export function runSeeds(name: string, seeds: { readonly after: number; readonly runs: number }): number {
  let events = 0;
  for (let seed = seeds.after + 1; seed <= seeds.after + seeds.runs; seed++) {
    const run = runOne(name, seed);
    if (!run.holds) throw new Error(`seed ${seed} of ${name} does not hold`);
    events += run.events;
  }
  return events;
}

function runOne(name: string, seed: number): { readonly events: number; readonly holds: boolean } {
  if (name === "raft" || name === "store") {
    const { events, broken } = runSeed(smallScopes[name], seed);
    return { events, holds: broken === undefined };
  }
  const scenario = scenarioNamed(name);
  if (scenario === undefined) throw new Error(`expected raft, store or the name of a scenario, not "${name}"`);
  const { events = 0, verdict } = runPlan(planOf(scenario, seed));
  return { events, holds: verdict === "holds" };
}
