/*
 * Makes the first runs of a target that derives its plans from them.
 */

import { assert } from "../../../core/index.ts";
import type { Stage } from "../../../reports/campaign/world.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { fitPlan } from "../../../scenarios/search/fit-plan.ts";
import type { RunResult } from "../../../scenarios/verdict/run-result.ts";
import { ClusterError } from "../../cluster/cluster-error.ts";
import {
  type DrilledRun,
  type DrillOptions,
  drillOne,
  noteIfCutOff,
  profileOf,
} from "../../drill/record/drill-plans.ts";
import type { Planner } from "../../drill/target.ts";
import { drilledWorld } from "./drilled-world.ts";

/** The plans of the campaign, or the stage with the one run that decides it. */
type Surveyed = { readonly planner: Planner } | { readonly stage: Stage<Plan> };

/** Returns undefined for a target that runs scenarios. @throws ClusterError */
export async function surveyTarget(options: DrillOptions): Promise<Surveyed | undefined> {
  const { target, signal } = options;
  if (target.survey === undefined) return undefined;
  process.stderr.write(`trying ${target.name} without faults\n`);
  const latest: DrilledRun[] = [];
  const drill = async (plan: Plan): Promise<RunResult> => {
    for (const earlier of latest.splice(0)) await earlier.discard(earlier.run);
    const fitted = fitPlan(plan, target);
    assert(!("problem" in fitted), "a target can run its own plans");
    const drilled = await drillOne(fitted, options);
    latest.push(drilled);
    if (drilled.failure === undefined && !signal.aborted) return drilled.run;
    if (!noteIfCutOff(drilled, options)) await drilled.keep(drilled.run);
    throw drilled.failure ?? new ClusterError("interrupted before the first drill");
  };
  const planner = await target.survey(drill, profileOf(options));
  const [last] = latest;
  assert(last !== undefined, "a survey has a run");
  if (planner === undefined) {
    const run: Stage<Plan>["run"] = async (sink) => void (await sink.add({ ...last, isWanted: true }));
    return { stage: { world: drilledWorld(options), extent: 1, run } };
  }
  await last.discard(last.run);
  return { planner };
}
