/*
 * Turns the seeds of a campaign into batches. A run of a small scope takes milliseconds, so many share one batch.
 */

import type { SeedRange } from "../../reports/campaign/seeds.ts";
import type { Shard } from "../../reports/host/shard.ts";
import { type ScopeName, smallScopeNames } from "../../scenarios/plan/step-plan.ts";
import type { RunTask } from "./worker.ts";

/** In a campaign over all scopes, each seed owns this many seeds of the small scopes. */
export const smallSeedsPerSeed = 10;
/** How many of them run. A run of `server` costs as much as four of the others, so each scope gets a similar time. */
const smallRunsPerSeed = { raft: 3, store: 3, server: 1 } as const;
const batchRuns = 50;
export const clusterBatchRunsMax = 8;
/** Runs share a batch only if this many batches remain. With fewer, some threads would be idle near the end. */
const clusterBatchesMin = 1_000;

/** The seeds `first`, `first + step` and so on. */
export interface SeedSequence {
  readonly first: number;
  readonly step: number;
  readonly count: number;
}

/** The seeds of the range that belong to the shard; all of them without a shard. */
export function seedsOfShard(
  { from, to }: SeedRange,
  { index, count: step }: Shard = { index: 1, count: 1 },
): SeedSequence {
  const first = from + ((index - 1 - (from % step) + step) % step);
  return { first, step, count: Math.floor((to - first) / step) + 1 };
}

export function* smallBatches(
  scope: ScopeName,
  { first, step, count }: SeedSequence,
  keep = false,
): Generator<readonly RunTask[]> {
  for (let done = 0; done < count; done += batchRuns) {
    const seeds = Array.from({ length: Math.min(batchRuns, count - done) }, (_, run) => first + (done + run) * step);
    yield seeds.map((seed) => ({ scope, scenario: scope, seed, variations: [], keep }));
  }
}

/** The runs of clusters alone. In a long campaign several share a batch, which saves messages between threads. */
export function* clusterBatches(tasks: Iterable<RunTask>, count: number): Generator<readonly RunTask[]> {
  const runs = Math.max(1, Math.min(clusterBatchRunsMax, Math.floor(count / clusterBatchesMin)));
  let batch: RunTask[] = [];
  for (const task of tasks) {
    if (batch.push(task) < runs) continue;
    yield batch;
    batch = [];
  }
  if (batch.length > 0) yield batch;
}

/** The runs of clusters. Before each new seed come runs of the small scopes, with seeds that no other seed gets. */
export function* mixedBatches(tasks: Iterable<RunTask>): Generator<readonly RunTask[]> {
  let lastSeed: number | undefined;
  for (const task of tasks) {
    const first = task.seed * smallSeedsPerSeed;
    if (task.seed !== lastSeed)
      for (const scope of smallScopeNames)
        yield* smallBatches(scope, { first, step: 1, count: smallRunsPerSeed[scope] });
    lastSeed = task.seed;
    yield [task];
  }
}
