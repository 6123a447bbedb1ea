/*
 * The cluster scope: whole members with their clients, network, disks and clocks.
 */

import { scenarioNamed } from "../../../scenarios/catalog/index.ts";
import mixedEverything from "../../../scenarios/catalog/mixed-everything.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { varyPlan } from "../../../scenarios/search/generate/short/vary-plan.ts";
import { shrinkPlan, sizeOf } from "../../../scenarios/search/shrink/shrink-plan.ts";
import type { RunResult } from "../../../scenarios/verdict/run-result.ts";
import { SimRandom } from "../../machine/random.ts";
import { essentialsOf } from "../recording/recorder.ts";
import { defaultMode, type OnClock, type RunMode, type Scope, type SimulatedRun } from "../scope.ts";
import { recordCluster } from "./recording.ts";
import { verifyPlan } from "./replay.ts";
import { checkHistory, type EndedRun, endedRunOf, planOf, resultOfBoth } from "./runner.ts";
import { traceOf } from "./trace.ts";
import { World } from "./world.ts";

export const clusterScope: Scope<Plan, Plan> = {
  name: "cluster",
  isSmall: false,
  variedScenario: mixedEverything.name,
  generate: ({ scenario: name, seed }) => {
    const scenario = scenarioNamed(name);
    if (scenario === undefined) throw new Error(`no scenario is named ${name}`);
    return planOf(scenario, seed);
  },
  vary: (plan, { at, seed }) => varyPlan(mixedEverything, plan, { atMs: at, random: new SimRandom(seed) }),
  run: (plan, mode = defaultMode) => simulate(plan, mode).check(),
  simulate,
  sizeOf,
  shrink: shrinkPlan,
  explain,
  record: recordCluster,
  trace: (plan, options) => traceOf(new World(plan, options), options),
};

function explain(plan: Plan, mode = defaultMode): RunResult {
  if (mode.verify) return simulate(plan, mode).check();
  const { result, trace } = recordCluster(plan, mode);
  return { ...result, trace: essentialsOf(trace) };
}

function simulate(plan: Plan, { verify, invariants }: RunMode, onClock?: OnClock) {
  const startedMs = performance.now();
  const newWorld = (): World => {
    const world = new World(plan, verify ? { recodeEvery: 1, invariants } : { invariants });
    const now = (): number => {
      const nextMs = Math.floor(world.timeUs / 1_000) + 1;
      return nextMs < plan.phases.safetyMs ? nextMs : 0;
    };
    onClock?.(now, () => world.events);
    return world;
  };
  if (verify)
    return simulatedRunOf({ result: resultOfBoth(verifyPlan(plan, newWorld), { startedMs }), needsChecks: false });
  const world = newWorld();
  world.run();
  return simulatedRunOf(endedRunOf(world, { startedMs }));
}

const simulatedRunOf = (ended: EndedRun): SimulatedRun<Plan> => ({
  hasFailed: ended.result.verdict !== "holds",
  check: () => checkHistory(ended),
});
