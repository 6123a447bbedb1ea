/*
 * Members change only a few keys in one step, so that range deletes, transactions and lease revokes take many steps.
 * Reads, watches, snapshots, backend commits and crashes come between two slices of a write.
 */

import { inMostSeeds } from "../../plan/scenario.ts";
import { oneOf } from "../../random-values.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";
import { repeatFault } from "../../search/generate/sequence.ts";
import { kills, partitions } from "../../search/generate/swarm.ts";
import { standardSources, standardWorkload } from "../../search/generate/workload/mix.ts";
import { rangeDeletes } from "../../search/generate/workload/range.ts";
import { comparisons, wideTxns } from "../../search/generate/workload/txn.ts";

export default scenario({
  name: "long-writes",
  why: "A write that takes many steps is atomic for readers, watchers and snapshots, and across a crash.",
  reaches: ["mvcc/write-took-several-steps", "watch/large-revision-notified", "snapshot/input-waited-for-load"],
  worlds: ["sim"],
  worldsWhy: "a drill would need thousands of keys in each write before it takes several steps",
  cluster: {
    voters: 3,
    config: (random) => ({
      keysPerStepMax: oneOf(random, [1, 2, 4]),
      snapshotEntries: 100,
      snapshotCatchUpEntries: 20,
      corruptCheckMs: 1_500,
    }),
  },
  workload: standardWorkload({
    keys: 40,
    sources: [...standardSources, wideTxns(20), comparisons(4), rangeDeletes(6)],
  }),
  faults: (context) => [
    ...repeatFault(kills, context, { quietMs: 3_000, lengthMs: 2_000 }),
    ...repeatFault(partitions, context, { quietMs: 12_000, lengthMs: 3_000 }),
  ],
  durationMs: { sim: 40_000, real: 24_000 },
  shortRun: inMostSeeds(8_000),
});
