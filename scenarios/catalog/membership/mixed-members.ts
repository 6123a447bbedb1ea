/*
 * Members with different settings, as during a change of flags or an upgrade: some leaders write lease checkpoints and
 * some do not, and each member has its own sizes for segments, snapshots and batches. Leaders change among them. An
 * entry of the log must have the same effect on each member, whatever its own settings are.
 */

import { at } from "../../plan/faults/timeline.ts";
import { inMostSeeds } from "../../plan/scenario.ts";
import { oneOf, withProbability } from "../../random-values.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";
import { episodes } from "../../search/generate/sequence.ts";
import { leases } from "../../search/generate/workload/lease.ts";
import { standardSources, standardWorkload } from "../../search/generate/workload/mix.ts";

export default scenario({
  name: "mixed-members",
  why: "The effect of a log entry depends on the entry, not on the settings of the member that applies it.",
  reaches: ["lease/resumed-from-checkpoint", "mvcc/compaction-took-several-steps"],
  worlds: ["sim"],
  worldsWhy: "etcd writes lease checkpoints every five minutes, which is longer than a drill",
  cluster: {
    voters: 3,
    config: { leaseCheckpointMs: 500, leaseCheckMs: 100, tickMs: 30, electionTicks: 8, checkQuorum: true },
    memberConfig: (random) => ({
      leaseCheckpoints: withProbability(random, 50),
      preVote: withProbability(random, 70),
      snapshotEntries: oneOf(random, [20, 100, 10_000]),
      snapshotCatchUpEntries: oneOf(random, [0, 50]),
      segmentBytesMax: oneOf(random, [4_096, 65_536]),
      compactionEntriesPerTickMax: oneOf(random, [5, 100, 1_000]),
      watchRevisionsPerReplyMax: oneOf(random, [100, 300]),
    }),
  },
  link: { minDelayMs: 1, maxDelayMs: 5, lossPpm: 0, duplicatePpm: 1_000, reorderPpm: 1_000 },
  workload: standardWorkload({
    operationsPerSecond: 60,
    swarm: false,
    sources: [
      ...standardSources.filter(({ name }) => name !== "leases"),
      leases({ weight: 20, ttlSeconds: { min: 6, max: 12 }, uses: { min: 10, max: 60 } }),
    ],
  }),
  faults: (context) =>
    episodes(context.random.fork("ends"), context, { quietMs: 2_500, lengthMs: 800 }).flatMap(
      ({ fromMs, untilMs }, number) =>
        oneOf(context.random.fork(`end/${number}`), [
          [at(fromMs).kill("leader"), at(untilMs).restart("all")],
          [at(fromMs).transferLeader("follower")],
          [at(fromMs).transferLeader("follower")],
        ]),
    ),
  durationMs: 30_000,
  shortRun: inMostSeeds(10_000),
});
