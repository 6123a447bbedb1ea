/*
 * Keeps the checks at the end of a run from disturbing each other. Antithesis ends a timeline with one check, so a check
 * may destroy data. A check that repairs the data would also hide the damage from the next one.
 */

import type { PlannedCommands } from "../../../plan/folder-plan.ts";
import { commandsIn, type Plan } from "../../../plan/plan.ts";
import type { Work } from "../../../run/work.ts";
import type { Untested } from "../../../verdict/untested.ts";
import type { SavedFiles } from "./port.ts";

/** What the checks need of their run. */
export interface CheckRunner {
  /** Returns undefined if files cannot stand for the state of the run. */
  save(): SavedFiles | undefined;
  /** Adds a point after a check, before its changes are undone. */
  reachRestore(): void;
  hasCrashed(): boolean;
  perform(name: string): Work;
}

/**
 * Runs each check on the files that the first one has found.
 *
 * @param isFollowed further checks follow, so the changes of the last one are undone too
 */
export function* onOwnCopies(names: readonly string[], runner: CheckRunner, isFollowed = false): Work {
  const restores = isFollowed ? names.length : names.length - 1;
  const saved = restores > 0 && !runner.hasCrashed() ? runner.save() : undefined;
  for (const [position, name] of names.entries()) {
    if (runner.hasCrashed()) return;
    yield* runner.perform(name);
    if (position === restores || runner.hasCrashed() || !saved?.hasChanged()) continue;
    runner.reachRestore();
    if (!runner.hasCrashed()) saved.restore();
  }
}

/** The checks that this plan runs, of those that are due. A sole check changes with the seed and with the points. */
export function chosenChecks(due: readonly string[], plan: Plan): readonly string[] {
  const commands = commandsIn(plan);
  if (commands.soleCheck === undefined || commands.destruction !== undefined) return due;
  const turn = commands.pointFaults.reduce(
    (sum, { point }) => sum + (point % due.length),
    commands.soleCheck + plan.seed,
  );
  return due.filter((_, position) => position === turn % due.length);
}

/** What a plan with a sole check leaves out. */
export function untestedOfChecks({ soleCheck }: PlannedCommands): Untested[] {
  const reason =
    "they fail after each other even without faults, so a run that cannot copy their state has only one of them";
  return soleCheck === undefined ? [] : [{ kind: "test", name: "all checks together", reason, isLasting: true }];
}
