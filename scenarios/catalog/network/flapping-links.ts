/*
 * Links fail and recover faster than an election takes, at changing places, and also lose and reorder messages.
 */

import { inMostSeeds } from "../../plan/scenario.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";
import { repeatFault } from "../../search/generate/sequence.ts";
import { badLinks, isolation, oneWayCuts, partitions } from "../../search/generate/swarm.ts";

export default scenario({
  name: "flapping-links",
  why: "Links that fail and recover faster than elections cost time, but never an acknowledged write or a stale read.",
  reaches: ["raft/replication-fell-back-to-probe", "read/request-repeated"],
  faults: (context) => [
    ...repeatFault(isolation, context, { quietMs: 1_500, lengthMs: 600 }),
    ...repeatFault(partitions, context, { quietMs: 2_500, lengthMs: 900 }),
    ...repeatFault(oneWayCuts, context, { quietMs: 1_500, lengthMs: 1_200 }),
    ...repeatFault(badLinks, context, { quietMs: 6_000, lengthMs: 5_000 }),
  ],
  durationMs: { sim: 55_000, real: 20_000 },
  shortRun: inMostSeeds(8_000),
});
