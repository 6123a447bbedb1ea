/*
 * Runs consecutive seeds of a small scope or a scenario, with all checks. bundled-seeds.ts loads this file.
 */
import { scenarioNamed } from "../../../scenarios/index.ts";
import { planOf, runPlan } from "../../../sim/runner.ts";
import { runSeed } from "../../../sim/steps/run-steps.ts";
import { smallScopes } from "../../../sim/steps/scopes.ts";

/** Begins with seed 1, and stops after the run in which the time ends. */
export function runSeeds(name: string, seconds: number): { readonly runs: number; readonly events: number } {
  const endMs = performance.now() + seconds * 1_000;
  let runs = 0;
  let events = 0;
  do {
    runs += 1;
    const run = runOne(name, runs);
    if (!run.holds) throw new Error(`seed ${runs} of ${name} does not hold`);
    events += run.events;
  } while (performance.now() < endMs);
  return { runs, events };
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
