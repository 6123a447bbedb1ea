/*
 * Members read only a few entries in one step, so that nearly every range takes many steps. Writes, compactions,
 * received snapshots and crashes come between two slices of a read, as they do with hundreds of thousands of keys.
 */

import { inMostSeeds } from "../../plan/scenario.ts";
import { oneOf } from "../../random-values.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";
import { repeatFault } from "../../search/generate/sequence.ts";
import { kills, partitions } from "../../search/generate/swarm.ts";
import { standardSources, standardWorkload } from "../../search/generate/workload/mix.ts";
import { compactions, rangeDeletes, ranges } from "../../search/generate/workload/range.ts";
import { comparisons, readOnlyTxns } from "../../search/generate/workload/txn.ts";

export default scenario({
  name: "long-reads",
  why: "A read that takes many steps shows one revision, whatever is written or compacted between its slices.",
  reaches: ["read/took-several-steps", "read/long-read-met-write"],
  worlds: ["sim"],
  worldsWhy: "a drill would need hundreds of thousands of keys before a read takes several steps",
  cluster: {
    voters: 3,
    config: (random) => ({ readEntriesPerStepMax: oneOf(random, [1, 2, 4]) }),
  },
  workload: standardWorkload({
    keys: 40,
    sources: [...standardSources, ranges(30), readOnlyTxns(12), comparisons(4), rangeDeletes(3), compactions(4)],
  }),
  faults: (context) => [
    ...repeatFault(kills, context, { quietMs: 8_000, lengthMs: 2_000 }),
    ...repeatFault(partitions, context, { quietMs: 12_000, lengthMs: 3_000 }),
  ],
  durationMs: { sim: 40_000, real: 24_000 },
  shortRun: inMostSeeds(8_000),
});
