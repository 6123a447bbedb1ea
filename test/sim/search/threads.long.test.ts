import { expect, test } from "vitest";
import { defaultMode } from "../../../sim/scopes/scope.ts";
import { GuidedSearch, type SearchOptions } from "../../../sim/search/guided/guided-search.ts";
import { Pool } from "../../../sim/search/pool.ts";

const options: SearchOptions = { scopes: ["store"], firstSeed: 1, seedStep: 1, isGuided: true, inherited: [] };

test("a search has the same runs on any number of threads", async () => {
  const runsOn = async (jobs: number) => {
    const pool = new Pool({ jobs, mode: defaultMode, signal: new AbortController().signal });
    const search = new GuidedSearch(options);
    const runs = [];
    for await (const { task, result } of pool.run(search.batches())) {
      // This thread records no points, so the length of the run stands for one.
      search.learn(task, { points: [result.operations % 100], moments: [3] }, result.events ?? 0);
      runs.push({ ...task, digest: result.digest });
      if (runs.filter(({ variations }) => variations.length > 0).length === 20) break;
    }
    // Results that arrive while this thread is busy must not become errors when the pool closes.
    if (jobs > 1) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 500);
    await pool.close();
    return runs;
  };
  expect(await runsOn(2)).toEqual(await runsOn(1));
});
