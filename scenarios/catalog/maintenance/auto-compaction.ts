/*
 * Leaders compact automatically, by period or by revision, often and close behind the writers, while leaders change.
 * Slow watchers, reads of past revisions and members that catch up all meet a compact revision that moves.
 */

import { standardChecks } from "../../plan/checks.ts";
import { inMostSeeds } from "../../plan/scenario.ts";
import { oneOf } from "../../random-values.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";
import { repeatFault } from "../../search/generate/sequence.ts";
import { kills, partitions } from "../../search/generate/swarm.ts";
import { standardSources, standardWorkload } from "../../search/generate/workload/mix.ts";

export default scenario({
  name: "auto-compaction",
  why: "Auto-compaction keeps the history that the retention setting protects, whichever member leads, and removes the rest.",
  reaches: ["maintenance/automatic-compaction"],
  worlds: ["sim"],
  worldsWhy: "only the simulator reports compactions that members start automatically",
  cluster: {
    voters: 3,
    config: (random) =>
      oneOf(random, [
        { autoCompactionRevisions: oneOf(random, [1, 50, 300]), autoCompactionCheckMs: oneOf(random, [300, 2_000]) },
        { autoCompactionPeriodMs: oneOf(random, [500, 3_000, 10_000]) },
      ]),
  },
  // Compactions by clients would leave little history for auto-compaction.
  workload: standardWorkload({ sources: standardSources.filter(({ name }) => name !== "compactions") }),
  faults: (context) => [
    ...repeatFault(kills, context, { quietMs: 7_000, lengthMs: 2_000 }),
    ...repeatFault(partitions, context, { quietMs: 9_000, lengthMs: 3_000 }),
  ],
  durationMs: { sim: 55_000, real: 30_000 },
  shortRun: inMostSeeds(12_000),
  checks: [...standardChecks, "retention"],
});
