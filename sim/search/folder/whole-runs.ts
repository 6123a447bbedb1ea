/*
 * The runs that follow a run without faults, and give the evidence that the faults at its points would lack.
 */

import { commandsIn } from "../../../scenarios/plan/plan.ts";
import { missedOnlookers } from "../../../scenarios/targets/folder/run/onlookers.ts";
import { faultsAt } from "../../../scenarios/targets/folder/search/faults-at.ts";
import { withOnlookersAt } from "../../../scenarios/targets/folder/search/orders.ts";
import { withCommands } from "../../../scenarios/targets/folder/search/plans.ts";
import { differentFirst } from "../../../scenarios/targets/folder/search/points.ts";
import { testedTooLittle } from "../../../scenarios/verdict/command-verdict.ts";
import type { Untested } from "../../../scenarios/verdict/untested.ts";
import { effortOf } from "./extent.ts";
import { type FolderRuns, type Origin, pointsOf, type Runs } from "./folder-runs.ts";

/** The most points at which the commands anytime_ start, unless the search is exhaustive. */
const onlookersMax = 32;
/** The part of the remaining extent that their runs may take. */
const onlookersShare = 0.2;

/** Starts the commands anytime_ at the points of the drivers. The runs have no fault, so only a failure counts. */
export async function* tryOnlookers(runs: FolderRuns, { plan, finished: baseline }: Origin): Runs {
  const changes = withOnlookersAt([], commandsIn(plan));
  if (changes === undefined) return;
  const runAt = (anytimeAt: readonly number[]) => runs.one(withCommands(plan, { ...changes, anytimeAt }));
  const points = differentFirst(pointsOf(baseline, "drivers")).map(({ point }) => point);
  const sample = runs.options.isExhaustive ? points : points.slice(0, onlookersMax);
  const together = await runAt(sample);
  if (together === undefined) return;
  if (!testedTooLittle(together.result)) return yield together;
  // A slow check needs one run for each point.
  const countIn = (list: readonly Untested[] = []) => list.filter(({ name }) => name === missedOnlookers.name).length;
  const isSlow = countIn(together.result.untested) > countIn(runs.untested);
  const tried = isSlow ? sample.slice(0, (onlookersShare * runs.extent.left) / effortOf(together)) : sample;
  if (tried.length < points.length) runs.untested.push(missedOnlookers);
  for (const point of isSlow ? tried : []) {
    const finished = await runAt([point]);
    if (finished !== undefined && !testedTooLittle(finished.result)) return yield finished;
    if (runs.isAborted) return;
  }
}

/**
 * Makes a whole run with a fault after the drivers. A shard without a point of its own needs that evidence, and so do
 * the assertions of a driver, which short cuts skip. The fault counts for the shard that has its point.
 */
export function tryLastFault(runs: FolderRuns, { plan, finished }: Origin): Runs {
  const last = pointsOf(finished, "drivers").findLast((point) => faultsAt(point, runs.folder).length > 0);
  const pointFaults = last === undefined ? [] : faultsAt(last, runs.folder).slice(-1);
  return runs.all([runs.taskOf(withCommands(plan, { pointFaults }))]);
}
