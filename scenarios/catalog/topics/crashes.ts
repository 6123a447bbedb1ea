/*
 * Search topics in which members crash during their work on the log and the backend.
 */

import { oneOf, withProbability } from "../../random-values.ts";
import { inSuccession } from "../../search/generate/sequence.ts";
import { closeCompactions, slowTxns } from "../../search/generate/workload/costly.ts";
import { lastingLeases } from "../../search/generate/workload/lease.ts";
import { deletes, gets, oldGets, puts } from "../../search/generate/workload/register.ts";
import { compareAndSets } from "../../search/generate/workload/txn.ts";
import { fromTheCompaction } from "../../search/generate/workload/watch-kinds.ts";
import {
  crashes,
  crashesAfterDefragment,
  crashesInCompactions,
  everyFileStep,
  faultsAtEvents,
  slowDisksThroughout,
} from "./load-faults.ts";
import { type NamedTopic, rareCommits, times } from "./search-scenario.ts";

/** A member is started again at once. After a short quiet time it may crash again before it has recovered. */
const rapid = { quietMs: { min: 40, max: 500 }, lengthMs: { min: 1, max: 20 } } as const;

export const crashesInCompaction: NamedTopic = {
  name: "crashes-in-compaction",
  why: "A compaction that a crash interrupts must lose neither the current revision nor an event that it keeps.",
  generate: (random) => ({
    voters: oneOf(random, [1, 1, 1, 3]),
    config: { compactionEntriesPerTickMax: oneOf(random, [1, 1, 2]) },
    load: {
      keys: oneOf(random, [1, 2, 4]),
      groups: [
        {
          clients: 1,
          callsPerSecond: oneOf(random, [20, 50, 200]),
          sources: [puts(3), deletes(3), closeCompactions(oneOf(random, [1, 3]), { backMax: 0, physical: true })],
        },
      ],
      watchers: times(3, () => fromTheCompaction),
    },
    faults: inSuccession([crashes({ powerLoss: false })], rapid),
    durationMs: 10_000,
  }),
};

export const crashesInLongCompaction: NamedTopic = {
  name: "crashes-in-long-compaction",
  why: "A compaction that continues after a crash, while writes go on, must keep what it would have kept without it.",
  generate: (random) => ({
    voters: 1,
    config: { compactionEntriesPerTickMax: 1 },
    load: {
      keys: oneOf(random, [6, 12]),
      groups: [
        { clients: 3, callsPerSecond: 30, sources: [puts(2), deletes(5), oldGets(1)] },
        { clients: 1, callsPerSecond: 1.5, sources: [closeCompactions(1, { backMax: 2, physical: true })] },
      ],
      watchers: times(4, () => fromTheCompaction),
    },
    faults: inSuccession([crashesInCompactions], { ...rapid, quietMs: { min: 700, max: 1_100 } }),
    durationMs: 12_000,
  }),
};

export const crashesAtEvents: NamedTopic = {
  name: "crashes-at-events",
  why: "A member must survive a crash at each step of a snapshot, a defragmentation, a compaction or an election.",
  generate: (random) => ({
    voters: 3,
    config: { snapshotEntries: 20, snapshotCatchUpEntries: 5, segmentBytesMax: 4_096 },
    load: {
      keys: oneOf(random, [5, 50]),
      groups: [
        { clients: 6, callsPerSecond: 300, sources: [puts(6), deletes(1), gets(2), lastingLeases(2)] },
        { clients: 1, callsPerSecond: 3, sources: [closeCompactions(1, { backMax: 50 })] },
      ],
    },
    faults: inSuccession([faultsAtEvents], { quietMs: { min: 100, max: 300 }, lengthMs: { min: 500, max: 900 } }),
    durationMs: 10_000,
  }),
};

export const crashesInApply: NamedTopic = {
  name: "crashes-in-apply",
  why: "A member that crashes while it applies an entry must apply that entry exactly once.",
  generate: (random, pace) => ({
    voters: 3,
    load: {
      keys: 100,
      groups: [
        { clients: 8, callsPerSecond: 150, sources: [slowTxns(1, pace.hasWideTxns ? oneOf(random, [20, 40]) : 3)] },
        { clients: 2, callsPerSecond: 100, sources: [puts(3), gets(1), oldGets(1)] },
      ],
    },
    faults: inSuccession([crashes({ powerLoss: withProbability(random, 25) })], rapid),
  }),
};

export const crashesInDefragment: NamedTopic = {
  name: "crashes-in-defragment",
  why: "The backend that a defragmentation writes must agree with the log after a crash.",
  generate: (random) => ({
    voters: oneOf(random, [1, 3, 3]),
    load: {
      keys: 10,
      groups: [
        { clients: 6, callsPerSecond: oneOf(random, [200, 600]), sources: [puts(4), compareAndSets(1), gets(1)] },
        { clients: 2, callsPerSecond: 60, sources: [lastingLeases(1)] },
      ],
    },
    faults: inSuccession([crashesAfterDefragment({ powerLoss: withProbability(random, 40) })], rapid),
    durationMs: 6_000,
  }),
};

export const crashesAtFileSteps: NamedTopic = {
  name: "crashes-at-file-steps",
  why: "A member must survive a crash between any two steps with which it creates, replaces and removes its files.",
  generate: (random) => ({
    // One member restarts fastest, and no other hides its losses.
    voters: 1,
    config: { snapshotEntries: 20, snapshotCatchUpEntries: 5, segmentBytesMax: oneOf(random, [1_024, 2_048]) },
    flags: rareCommits,
    load: {
      keys: 10,
      groups: [{ clients: 6, callsPerSecond: 400, sources: [puts(6), deletes(1), lastingLeases(2)] }],
    },
    faults: everyFileStep,
    durationMs: 12_000,
  }),
};

export const crashesInSync: NamedTopic = {
  name: "crashes-in-sync",
  why: "No write may be acknowledged before it is durable, however slow the disks are.",
  generate: (random) => {
    const kills = inSuccession([crashes({ powerLoss: withProbability(random, 70) })], rapid);
    return {
      voters: oneOf(random, [1, 1, 1, 3]),
      // Batches then span segments, and the log alone holds the last seconds.
      ...(withProbability(random, 60) ? { config: { segmentBytesMax: 4_096 }, flags: rareCommits } : undefined),
      load: { keys: 10, groups: [{ clients: 16, callsPerSecond: 1_500, sources: [puts(8), gets(1)] }] },
      faults: (context) => [...slowDisksThroughout(context), ...kills(context)],
    };
  },
};
