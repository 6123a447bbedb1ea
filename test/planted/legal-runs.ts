/*
 * The runs that test a legal change. legal.test.ts bundles this file with the change.
 */

import { jsonOfRun } from "../../reports/explain/verdict.ts";
import { builtInScenario } from "../../reports/load/built-in.ts";
import type { RunResult } from "../../scenarios/verdict/run-result.ts";
import { planOf, runPlan } from "../../sim/scopes/cluster/runner.ts";
import { scopes } from "../../sim/scopes/scopes.ts";
import { setV8Flags } from "../../sim/search/v8-flags.ts";

/** The first scenario runs at its full length, because some changes act only after seconds. */
export function* runsOf([own = "", common = ""]: readonly string[]): Generator<RunResult<unknown>> {
  yield runPlan(planOf(builtInScenario(common), 1));
  yield runPlan(planOf({ ...builtInScenario(own), shortRun: undefined }, 2));
  for (const scope of [scopes.raft, scopes.store, scopes.server]) {
    for (let seed = 1; seed <= 10; seed++) yield scope.run(scope.generate({ scenario: scope.name, seed }));
  }
}

export function run(scenarios: readonly string[]): number {
  setV8Flags();
  for (const result of runsOf(scenarios)) process.stdout.write(`${JSON.stringify(jsonOfRun(result, undefined))}\n`);
  return 0;
}
