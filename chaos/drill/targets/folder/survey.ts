/*
 * Runs a folder without faults and on destroyed data, and derives the plans of its drills from that.
 */

import { assert } from "../../../../core/index.ts";
import { hasExceededBudget } from "../../../../scenarios/budget/excess.ts";
import { testedTooLittle } from "../../../../scenarios/findings/judgement.ts";
import { isExcepted } from "../../../../scenarios/folder/except.ts";
import { isDriver, type TestFolder, testMachine } from "../../../../scenarios/folder/folder.ts";
import { restartMs } from "../../../../scenarios/folder/run/point-faults.ts";
import { keepsEnding } from "../../../../scenarios/folder/run/service-ends.ts";
import { faultsAt } from "../../../../scenarios/folder/search/faults-at.ts";
import { baselinesOf, commandsIn, withCommands } from "../../../../scenarios/folder/search/plans.ts";
import type { Survey } from "../../../../scenarios/folder/search/points.ts";
import { roundsPlanOf } from "../../../../scenarios/folder/search/rounds.ts";
import { hasFailedCheck, withUndoneWork } from "../../../../scenarios/folder/search/undone-work.ts";
import { destructions, type PointFault } from "../../../../scenarios/plan/folder-plan.ts";
import type { Plan } from "../../../../scenarios/plan/plan.ts";
import type { WorldProfile } from "../../../../scenarios/plan/profile.ts";
import { shuffled } from "../../../../scenarios/random-values.ts";
import type { RunResult } from "../../../../scenarios/run.ts";
import { ClusterError, OptionError } from "../../../cluster/cluster-error.ts";
import { seededRandom } from "../../../member/random.ts";
import type { Planner } from "../target.ts";
import { drillBaseline } from "./arranged-checks.ts";
import type { DrillPoint } from "./drill-points.ts";

/** A run has no points if its disks are ordinary directories. */
type Drill = (plan: Plan) => Promise<RunResult & Omit<Survey, "states">>;

/** The number of times, spread over the drivers, at which a machine without points is killed. */
const killTimes = 20;
/** Beyond `startMs`, the services have this real time to report their set-up. */
const setupWaitMs = 30_000;

/** See `Target.survey`. @throws ClusterError if no fault is possible */
export async function surveyFolder(
  folder: TestFolder,
  drill: Drill,
  world: WorldProfile,
): Promise<Planner | undefined> {
  if (folder.services.length > 0) return surveyServices(folder, drill, world);
  const plans: Plan[] = [];
  for (const bare of baselinesOf(folder, 0)) {
    const run = await drillBaseline(bare, folder, drill);
    const baseline = withCommands(bare, commandsIn(run.plan));
    if (!testedTooLittle(run)) return undefined;
    plans.push(...(run.points.length > 0 ? plansAtPoints(baseline, run.points, folder) : timedKills(run, folder)));
    if (!(await canFail(baseline, drill))) return undefined;
  }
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

/** Only a run that fails is worth a wait for a report that may never come. */
async function surveyServices(folder: TestFolder, drill: Drill, world: WorldProfile): Promise<Planner | undefined> {
  const waiting = (plan: Plan): Plan => withCommands(plan, { setupMs: folder.startMs + setupWaitMs });
  let waits = false;
  let hasSoleCheck = false;
  let hasUnprovenChecks = true;
  for (const baseline of baselinesOf(folder, 0)) {
    let run: Awaited<ReturnType<Drill>> | undefined = waits ? undefined : await drillBaseline(baseline, folder, drill);
    if (run !== undefined && keepsEnding(run) && !folder.mayReportSetup) return undefined;
    if (run === undefined || !testedTooLittle(run)) {
      run = await drillBaseline(waiting(baseline), folder, drill);
      if (!testedTooLittle(run)) return undefined;
      if (!run.reportsSetup)
        throw new ClusterError(
          `${folder.target} failed without any fault, but passed after a longer wait for its services; raise the setting startMs`,
        );
    }
    waits = run.reportsSetup;
    hasSoleCheck ||= commandsIn(run.plan).soleCheck !== undefined;
    const undone = withUndoneWork(waits ? waiting(baseline) : baseline, run);
    hasUnprovenChecks &&= !hasFailedCheck(await drill(undone));
  }
  return (seed) => {
    const plan = roundsPlanOf(folder, { seed, random: seededRandom(String(seed)), world });
    return withCommands(waits ? waiting(plan) : plan, { hasUnprovenChecks, ...(hasSoleCheck && { soleCheck: 0 }) });
  };
}

async function canFail(baseline: Plan, drill: Drill): Promise<boolean> {
  for (const destruction of destructions) {
    const run = await drill(withCommands(baseline, { destruction }));
    if (run.verdict === "violated" || hasExceededBudget(run)) return true;
  }
  return false;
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
