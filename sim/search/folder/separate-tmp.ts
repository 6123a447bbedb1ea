/*
 * Where /tmp is another file system, a rename from there fails with EXDEV, and most programs then copy the file.
 * That code has its own points, so it needs its own run without faults.
 */

import { isExcepted } from "../../../scenarios/targets/folder/except.ts";
import { withCommands } from "../../../scenarios/targets/folder/search/plans.ts";
import { differentFirst } from "../../../scenarios/targets/folder/search/points.ts";
import { type FolderRuns, type Origin, pointsOf, type Runs } from "./folder-runs.ts";

/** Repeats each origin that moves a file from or to /tmp. Returns those that pass, with their points from that call on. */
export async function* withSeparateTmp(runs: FolderRuns, origins: readonly Origin[]): Runs<Origin[]> {
  const further: Origin[] = [];
  for (const origin of isExcepted(runs.folder, "separateTmp") ? [] : origins) {
    const move = pointsOf(origin.finished, "drivers").find(({ crossesTmp }) => crossesTmp);
    const plan = withCommands(origin.plan, { tmp: "separate" });
    const finished = move && (await runs.one(plan));
    if (move === undefined || finished === undefined) continue;
    yield finished;
    const later = pointsOf(finished, "drivers").filter(({ point }) => point >= move.point);
    if (finished.result.verdict === "holds")
      further.push({ plan, finished, points: runs.ofShard(differentFirst(later)) });
  }
  return further;
}
