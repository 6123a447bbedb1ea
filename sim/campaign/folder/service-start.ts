/*
 * The first run of a search with services. It shows their errors at once, and finds out whether they report their set-up.
 */

import { assert } from "../../../core/index.ts";
import { hasExceededBudget } from "../../../scenarios/budget/excess.ts";
import { keepsEnding } from "../../../scenarios/folder/run/service-ends.ts";
import { baselinesOf, withCommands } from "../../../scenarios/folder/search/plans.ts";
import type { FinishedTask } from "../pool.ts";
import { type FolderRuns, type Runs, undecided } from "./folder-runs.ts";

/** Beyond `startMs`, the services have this time to report their set-up. */
const setupWaitMs = 120_000;

/** Lets all plans wait for a report if one comes. Returns false if no further run is worth its time. */
export async function* tryStart(runs: FolderRuns): Runs<boolean> {
  const { folder, subject, options } = runs;
  const [bare] = baselinesOf(folder, options.seeds.from);
  assert(bare !== undefined, "each folder has a baseline");
  const plan = subject.complete(bare);
  const wait = { setupMs: folder.startMs + setupWaitMs };
  const first = await runs.one(folder.mayReportSetup ? withCommands(plan, wait) : plan, { tellsEnds: true });
  if (first === undefined) return false;
  if (hasExceededBudget(first.result)) {
    yield first;
    return false;
  }
  if (keepsEnding(first.result) && !reports(first)) {
    yield undecided(first, "no fault was tried, because the services do not start");
    return false;
  }
  // The report may come from a program that the folder does not name. Only a failure is worth that long wait.
  const mayBeEarly = !folder.mayReportSetup && !reports(first) && first.result.verdict === "violated";
  if (reports(mayBeEarly ? await runs.one(withCommands(plan, wait)) : first))
    runs.learned = { ...runs.learned, ...wait };
  return true;
}

const reports = (finished: FinishedTask | undefined): boolean => finished?.feedback?.survey?.reportsSetup === true;
