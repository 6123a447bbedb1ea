/*
 * When a pool starts its long runs.
 */
import { expect, onTestFinished, test, vi } from "vitest";
import { defaultMode } from "../../../sim/scopes/scope.ts";
import { Pool } from "../../../sim/search/pool.ts";

// The queue starts with eight batches. One thread waits for the caller, who may need it for the report of a run.
test.each([
  [1, [1]],
  [2, [1, 2, 3, 4, 5, 6, 7, 8]],
])("at the end of its time, a pool of %i threads returns only the finished batches", async (jobs, expected) => {
  const signal = new AbortController().signal;
  const pool = new Pool({ jobs, mode: defaultMode, signal, areRunsLong: true });
  onTestFinished(() => pool.close());
  const batches = Array.from({ length: 50 }, (_, seed) => [
    { scope: "store" as const, seed: seed + 1, variations: [], scenario: "store" },
  ]);
  const seeds: number[] = [];
  for await (const { task } of pool.run(batches, () => true)) {
    seeds.push(task.seed);
    await vi.waitUntil(() => pool.isIdle, { timeout: 60_000 });
  }
  expect(seeds).toEqual(expected);
});
