/*
 * Searches folders of test commands in this thread.
 */

import assert from "node:assert";
import type { Plan } from "../../../../scenarios/plan/plan.ts";
import { judge } from "../../../../scenarios/verdict/command-verdict.ts";
import { findingsOf } from "../../../../scenarios/verdict/signature/signatures.ts";
import { defaultMode } from "../../../../sim/scopes/scope.ts";
import type { PointSearchOptions } from "../../../../sim/search/folder/folder-runs.ts";
import { PointSearch } from "../../../../sim/search/point-search.ts";
import type { FinishedTask } from "../../../../sim/search/pool.ts";
import { runBatch } from "../../../../sim/search/worker.ts";
import { guestOfTarget } from "../../../../sim/targets/guest-targets.ts";

/** The setting that leaves only kills and power losses of the drivers. */
export const onlyCrashes = "except=recovery+failedWrite+failedSync+fullDisk";

const pool: PointSearchOptions["pool"] = {
  async *run(batches) {
    for (const tasks of batches) {
      const outcomes = await runBatch({ tasks, mode: defaultMode });
      assert(!("usageError" in outcomes) && tasks[0] && outcomes[0]);
      yield { task: tasks[0], ...outcomes[0] };
    }
  },
};

/** Makes the default search of the target. */
export async function searched(
  target: string,
  {
    fileSystem,
    runsMax,
    endsAtViolation,
    ...options
  }: Partial<PointSearchOptions> & Pick<Plan, "fileSystem"> & { runsMax?: number; endsAtViolation?: boolean } = {},
) {
  const guest = await guestOfTarget(target);
  assert(guest !== undefined);
  const usual = {
    seeds: { from: 1, to: 1 },
    shard: { index: 1, count: 1 },
    hasBudget: false,
    isExhaustive: false,
    takesShortCuts: true,
  };
  const search = new PointSearch({
    guest: { ...guest, ...(fileSystem && { fileSystem }) },
    pool,
    ...usual,
    ...options,
  });
  const finished: FinishedTask[] = [];
  for await (const each of search.runs()) {
    finished.push(each);
    if (finished.length === runsMax || (endsAtViolation && each.result.verdict === "violated")) break;
  }
  const runs = finished.map(({ result }) => result);
  const { verdict, untested, failed } = judge({ runs, isSearch: true });
  const causes = [...new Set(runs.flatMap((run) => findingsOf(run).map(({ cause }) => cause)))];
  const doubts = failed.flatMap(({ checks }) => checks.flatMap((it) => (it.verdict === "unknown" ? it.detail : [])));
  return { verdict, untested, causes, doubts, finished, tried: search.tried };
}
