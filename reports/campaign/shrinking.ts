/*
 * Shrinks one run of each new cause of a campaign. The causes share the total time equally, and one that needs less leaves
 * its rest to the others.
 */

import { isTimeUp } from "../../scenarios/run/time-up.ts";
import type { Untested } from "../../scenarios/verdict/untested.ts";
import { causesOf, type ListedRun } from "../explain/campaign/causes.ts";
import { readShrunk } from "../files/run-directory.ts";
import type { Progress } from "../host/command.ts";
import { timeLimitOf } from "../host/time-limit.ts";
import { type Budget, isEmpty } from "./budget.ts";
import { cutOff } from "./cut-off.ts";
import type { RunList } from "./run-list.ts";
import type { FailureWork, Stage, World } from "./world.ts";

/** The limits for shrinking each cause, and all together. */
export interface ShrinkLimits {
  readonly cause: Budget;
  readonly totalMs: number;
}

interface Shrinking {
  readonly stages: readonly Stage[];
  readonly shrinking: ShrinkLimits;
  readonly shard?: { readonly count: number } | undefined;
  readonly progress: Progress;
  readonly signal: AbortSignal;
}

/** After its budget, shrinking still ends an attempt and explains the result. */
const runsAfterBudget = 2;

/** Replaces each example in the list by its shrunk and explained form. @returns what the time limit has cut off */
export async function shrinkCauses(
  list: RunList,
  { stages, shrinking, shard, progress, signal }: Shrinking,
): Promise<Untested[]> {
  const endMs = performance.now() + shrinking.totalMs;
  const limitMs = (): number => timeLimitOf(signal)?.leftMs ?? Infinity;
  const cuts: Untested[] = [];
  for (const world of new Set(stages.map((stage) => stage.world))) {
    const examples = list.examples.filter((example) => example.world === world);
    const waiting = [...examples];
    const jobs = Math.min(world.shrinkJobs, examples.length);
    const shrinkInTurn = async (): Promise<void> => {
      for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
        const [{ run, position }, beganMs] = [next, performance.now()];
        const turns = Math.ceil((waiting.length + 1) / jobs);
        const wanted = { ...shrinking.cause, ms: Math.min(shrinking.cause.ms, (endMs - beganMs) / turns) };
        const budget = { ...wanted, ms: Math.min(wanted.ms, limitMs() / turns - runsAfterBudget * run.wallMs) };
        const work = isEmpty(budget) ? "explaining" : "shrinking";
        progress.show(`${work} failure ${examples.length - waiting.length} of ${examples.length}`);
        const found = list.at(position);
        const isTooLate = isTimeUp(signal) && found.directory !== undefined;
        const listed = isTooLate ? found : await world.shrink({ run, listed: found }, budget, progress);
        list.runs[position] = listed;
        const shrunk = listed.directory === undefined ? undefined : readShrunk(listed.directory);
        if (shrunk !== undefined) list.storeShrunk(shrunk);
        // On real processes, shrinking ends before its budget, because it saves time for repeats.
        const isSpent = !world.repeatsExactly || performance.now() - beganMs >= budget.ms;
        if (isTimeUp(signal) || (!isEmpty(wanted) && budget.ms < wanted.ms && isSpent))
          cuts.push(...cutWork(isEmpty(wanted) ? "explanation" : "shrinking", listed, world));
      }
    };
    await Promise.all(Array.from({ length: jobs }, shrinkInTurn));
    await world.afterShrinking?.(Math.min(endMs - performance.now(), limitMs()), progress);
    if (world.confirm === undefined) continue;
    // Drills are slow, so only the runs that the result shows get them. A shard cannot know which runs `merge` will show.
    const shown = new Set(causesOf(list.runs).map(({ example }) => example.directory));
    const isMerged = (shard?.count ?? 1) > 1;
    for (const { position } of examples.filter((it) => isMerged || shown.has(list.at(it.position).directory))) {
      list.runs[position] = await world.confirm(list.at(position), progress);
      if (isTimeUp(signal)) cuts.push(...cutWork("drill", list.at(position), world));
    }
  }
  return cuts;
}

/** Returns no entry if the world would not have done that work. */
function cutWork(work: FailureWork, { summary, directory }: ListedRun, world: World): Untested[] {
  if (summary.verdict !== "violated" || directory === undefined) return [];
  const command = world.commandFor?.(work, directory);
  const what = `the ${work} of ${summary.scenario} seed ${summary.seed}`;
  const caution = work === "drill" ? " (the failure stands even if that drill holds)" : "";
  if (command !== undefined) return [cutOff(what + caution, `to finish it, run: ${command}`)];
  return work === "shrinking" ? [cutOff(what, "repeat the search from its first seed with a larger --shrink-s")] : [];
}
