/*
 * Search topics for watches and other long responses.
 */

import { between, oneOf, withProbability } from "../../random-values.ts";
import { inSuccession } from "../../search/generate/sequence.ts";
import { defragments, isolation, pauses } from "../../search/generate/swarm.ts";
import { bulkPuts, closeCompactions, largePuts } from "../../search/generate/workload/costly.ts";
import { rangeDeletes, ranges } from "../../search/generate/workload/range.ts";
import { deletes, puts } from "../../search/generate/workload/register.ts";
import { wideTxns } from "../../search/generate/workload/txn.ts";
import {
  askingForProgress,
  fromNow,
  fromTheCompaction,
  fromTheFarFuture,
  fromTheNearFuture,
  fromThePast,
  ofFewKeys,
  slowReader,
  stalledReader,
} from "../../search/generate/workload/watch-kinds.ts";
import { crashes } from "./load-faults.ts";
import { type NamedTopic, rareCommits, times, valueBytes } from "./search-scenario.ts";

export const watchEdges: NamedTopic = {
  name: "watch-edges",
  why: "A watch that starts in the past, at a compaction or in the future must deliver exactly its events.",
  generate: (random) => {
    const kinds = [fromNow, fromThePast, fromTheCompaction, fromTheCompaction, fromTheNearFuture, fromTheFarFuture];
    return {
      voters: oneOf(random, [1, 3]),
      config: { watchProgressMs: oneOf(random, [200, 600_000]) },
      load: {
        keys: oneOf(random, [3, 10]),
        groups: [
          {
            clients: 4,
            callsPerSecond: oneOf(random, [100, 400]),
            sources: [puts(10), deletes(8), rangeDeletes(1), wideTxns(3)],
          },
          { clients: 1, callsPerSecond: oneOf(random, [2, 4]), sources: [closeCompactions(1, { backMax: 5 })] },
        ],
        watchers: [...kinds, ...(withProbability(random, 50) ? kinds.map(askingForProgress) : kinds)],
      },
      faults: inSuccession([crashes({ powerLoss: false }), isolation, pauses, defragments], {
        quietMs: { min: 400, max: 1_000 },
        lengthMs: { min: 10, max: 500 },
      }),
      durationMs: 6_000,
    };
  },
};

export const slowWatchers: NamedTopic = {
  name: "slow-watchers",
  why: "A watcher that reads slowly or not at all must get every event, or be told that they are compacted.",
  share: 2,
  generate: (random, pace) => {
    const bytesMax = valueBytes(random, pace, [30_000, 70_000, 150_000]);
    return {
      voters: oneOf(random, [1, 1, 1, 3]),
      load: {
        keys: 5,
        groups: [
          {
            clients: 4,
            callsPerSecond: between(random, { min: 80, max: 200 }),
            sources: [largePuts(1, { min: bytesMax >> 1, max: bytesMax })],
          },
          { clients: 1, callsPerSecond: oneOf(random, [3, 10, 20]), sources: [closeCompactions(1, { backMax: 2 })] },
        ],
        watchers: times(3, () => [slowReader, stalledReader]).flat(),
      },
      // These faults end no stream, so the server's queues can fill.
      faults: inSuccession([pauses, defragments], {
        quietMs: { min: 800, max: 2_000 },
        lengthMs: { min: 10, max: 100 },
      }),
    };
  },
};

export const longResponses: NamedTopic = {
  name: "long-responses",
  why: "Revisions and responses with many keys or large values must stay whole, and in order with the short ones.",
  generate: (random, pace) => ({
    voters: oneOf(random, [1, 1, 3]),
    flags: rareCommits,
    load: {
      keys: pace.hasWideTxns ? 100 : 40,
      groups: [
        { clients: 8, callsPerSecond: 400, burstEveryMs: 50, sources: [puts(30), bulkPuts(2), rangeDeletes(1)] },
        { clients: 2, callsPerSecond: 40, sources: [largePuts(2, { min: 1_000, max: 20_000 }), ranges(1)] },
        { clients: 1, callsPerSecond: 1, sources: [closeCompactions(1, { backMax: 200 })] },
      ],
      watchers: [fromThePast, slowReader, ...times(2, () => [ofFewKeys(0), ofFewKeys(1), ofFewKeys(2)]).flat()],
    },
    faults: inSuccession([crashes({ powerLoss: false }), pauses], {
      quietMs: { min: 300, max: 900 },
      lengthMs: { min: 10, max: 200 },
    }),
    durationMs: 5_000,
  }),
};

export const lastingStreams: NamedTopic = {
  name: "lasting-streams",
  why: "A stream or connection that never ends must keep working, although no restart repairs its counters and queues.",
  generate: (random, pace) => ({
    voters: oneOf(random, [1, 3]),
    config: { tickMs: 50 },
    load: {
      keys: 10,
      groups: [
        { clients: 48, callsPerSecond: 1_500, burstEveryMs: 25, sources: [puts(8), deletes(1), wideTxns(1)] },
        {
          clients: 2,
          callsPerSecond: 10,
          sources: [largePuts(1, { min: 1_000, max: pace.valueBytesMax < 200_000 ? 4_000 : 200_000 }), ranges(1)],
        },
      ],
      watchers: [stalledReader, ofFewKeys(0), askingForProgress(ofFewKeys(1))],
    },
    faults: inSuccession([pauses, defragments], { quietMs: { min: 400, max: 900 }, lengthMs: { min: 10, max: 150 } }),
    durationMs: 4_000,
  }),
};
