/*
 * Runs a folder without faults and on destroyed data, and derives the plans of its drills from that.
 */

import { assert } from "../../../core/index.ts";
import type { PointFault } from "../../../scenarios/plan/folder-plan.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import type { WorldProfile } from "../../../scenarios/plan/profile.ts";
import { shuffled } from "../../../scenarios/random-values.ts";
import { isExcepted } from "../../../scenarios/targets/folder/except.ts";
import { isDriver, type TestFolder, testMachine } from "../../../scenarios/targets/folder/folder.ts";
import { restartMs } from "../../../scenarios/targets/folder/run/outages.ts";
import { Baseline, type BaselineRun, type Preparation } from "../../../scenarios/targets/folder/search/baseline.ts";
import { faultsAt } from "../../../scenarios/targets/folder/search/faults-at.ts";
import { baselinesOf, withCommands } from "../../../scenarios/targets/folder/search/plans.ts";
import { roundsPlanOf } from "../../../scenarios/targets/folder/search/rounds.ts";
import { testedTooLittle } from "../../../scenarios/verdict/command-verdict.ts";
import type { RunResult } from "../../../scenarios/verdict/run-result.ts";
import { ClusterError, OptionError } from "../../cluster/cluster-error.ts";
import type { Planner } from "../../drill/target.ts";
import { seededRandom } from "../../member/random.ts";
import type { DrillPoint } from "./drill-points.ts";

/** A run has no points if its disks are ordinary directories. */
type Drilled = BaselineRun & { readonly result: RunResult; readonly points: readonly DrillPoint[] };

/** The number of times, spread over the drivers, at which a machine without points is killed. */
const killTimes = 20;

/** See `Target.survey`. @throws ClusterError if no fault is possible */
export async function surveyFolder(
  folder: TestFolder,
  drill: (plan: Plan) => Promise<Drilled>,
  world: WorldProfile,
): Promise<Planner | undefined> {
  const baseline = new Baseline<Drilled>(folder, "real");
  const plans: Plan[] = [];
  let last: Drilled | undefined;
  async function prepare<Result>(steps: Preparation<Drilled, Result>): Promise<Result> {
    let step = steps.next();
    for (; !step.done; step = steps.next(last)) last = await drill(step.value);
    return step.value;
  }
  for (const bare of baselinesOf(folder, 0)) {
    const tried = await prepare(baseline.pass(bare));
    // Only the last run is kept for a report.
    if (tried.obstacle && last && testedTooLittle(last.result))
      throw new ClusterError(`${folder.target}: ${tried.obstacle}`);
    if (tried.obstacle) return undefined;
    const { points, result } = tried.run;
    if (folder.services.length > 0) await prepare(baseline.undoWork(tried));
    else {
      plans.push(...(points.length > 0 ? plansAtPoints(tried.plan, points, folder) : timedKills(result, folder)));
      if ((await prepare(baseline.destroyData(tried))).length === 0) return undefined;
    }
  }
  if (folder.services.length > 0)
    return (seed) =>
      withCommands(roundsPlanOf(folder, { seed, random: seededRandom(String(seed)), world }), baseline.learned);
  const order = shuffled(seededRandom("order"), plans);
  if (order.length === 0) throw new OptionError(`${folder.target}: except names each possible fault; remove one`);
  const reason = `a run has only one of ${order.length} planned faults; --seeds ${order.length} makes all of them`;
  const planner: Planner = (seed) => {
    const chosen = order[seed % order.length];
    assert(chosen !== undefined, "a seed is a whole number", seed);
    return { ...chosen, seed, leftOut: [{ kind: "fault", name: "at other points", reason }] };
  };
  return Object.assign(planner, { plans: order.length });
}

function plansAtPoints(baseline: Plan, all: readonly DrillPoint[], folder: TestFolder): Plan[] {
  const points = all.filter(({ during }) => during === "drivers");
  if (points.every(({ call }) => call === "end"))
    throw new ClusterError(
      `the drivers of ${folder.target} change no file in /data, so no fault can hit them; let your program keep its files there`,
    );
  return points
    .flatMap((point) => faultsOf(point, folder))
    .map((fault) => withCommands(baseline, { pointFaults: [fault] }));
}

/**
 * The seed chooses what a power loss without a state takes. A point with states keeps one such loss, because stores into a
 * mapping reach the disk's process only at the kill.
 */
function faultsOf(point: DrillPoint, folder: TestFolder): readonly PointFault[] {
  const faults = faultsAt(point, folder)
    .filter(({ by, loss }) => by === "powerLoss" || loss === undefined)
    .filter(({ keepsCache }) => !keepsCache)
    .map(({ loss: _loss, ...fault }) => fault);
  const random = faults.find(({ by }) => by === "powerLoss");
  if (random === undefined || point.states === undefined) return faults;
  return [
    ...faults.filter(({ by }) => by !== "powerLoss"),
    random,
    ...point.states.map((state) => ({ ...random, state })),
  ];
}

function timedKills({ plan, history }: RunResult, folder: TestFolder): Plan[] {
  if (isExcepted(folder, "kill")) return [];
  const timesMs = history.flatMap((event) => (event.type === "program" && isDriver(event.caller) ? event.atMs : []));
  const durationMs = timesMs.length === 0 ? 0 : Math.max(...timesMs) - Math.min(...timesMs);
  return Array.from({ length: killTimes }, (_, position): Plan => {
    const atMs = Math.ceil((durationMs * (position + 1)) / killTimes);
    return {
      ...plan,
      faults: [{ atMs, fault: { fault: "kill", target: testMachine, powerLoss: false } }],
      phases: { ...plan.phases, safetyMs: atMs + restartMs },
    };
  });
}
