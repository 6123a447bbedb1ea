/*
 * Remembers the messages of runs without faults, with which a report compares its failed run. Most reports of a search
 * need its baseline, so they cost no further run on the thread that has made it.
 */

import { commandsIn, type Plan } from "../../../scenarios/plan/plan.ts";
import type { RecordedRun } from "../../../scenarios/targets/folder/effect/outputs.ts";
import { FolderRun } from "../../../scenarios/targets/folder/run/folder-run.ts";
import { withCommands } from "../../../scenarios/targets/folder/search/plans.ts";
import type { GuestWorld } from "../../world/world.ts";
import { keyOfControl } from "./controls.ts";

/** A baseline that sends more is not remembered. */
export const baselineBytesMax = 16 * 2 ** 20;
const runsMax = 4;

/** A `pointsUntilMs` up to `endMs` does not lengthen the run. The newest comes first. */
let known: readonly { readonly key: string; readonly endMs: number; readonly run: RecordedRun }[] = [];

const keyOf = (plan: Plan): string => keyOfControl(withCommands(plan, { pointsUntilMs: 0 }));

/** Takes a world without faults at its end. Returns undefined if the run has ended early, or its trace is incomplete. */
export function keepComparisonRun(world: GuestWorld): RecordedRun | undefined {
  const { plan, server, trace } = world;
  if (!world.run.isComplete || !trace?.isComplete) return undefined;
  const run = { history: world.run.recorder.history, trace: world.ending.trace };
  const endMs = server.ownLoad instanceof FolderRun ? server.ownLoad.course?.toMs : undefined;
  if (endMs !== undefined && (commandsIn(plan).pointsUntilMs ?? 0) < Math.floor(endMs))
    known = [{ key: keyOf(plan), endMs, run }, ...known].slice(0, runsMax);
  return run;
}

/** The run of that plan, if this thread has made an equal one. */
export const knownComparisonRun = (plan: Plan): RecordedRun | undefined =>
  known.find(({ key, endMs }) => key === keyOf(plan) && (commandsIn(plan).pointsUntilMs ?? 0) <= endMs)?.run;
