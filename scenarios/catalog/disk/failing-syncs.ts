/*
 * A sync of the log reports an error. Its data may or may not be on the disk, and a second sync would not tell: the
 * operating system may have dropped the bytes and still report success. So the member ends at once, acknowledges
 * nothing that this sync covered, and restarts from what the disk holds.
 *
 * Recovery is always possible, because only unsynced data is lost and none of it was acknowledged.
 */

import { inMostSeeds } from "../../plan/scenario.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";
import { repeatFault } from "../../search/generate/sequence.ts";
import { failedSyncs, kills, powerLosses } from "../../search/generate/swarm.ts";

export default scenario({
  name: "failing-syncs",
  why: "Data that a failed sync did not make durable is never acknowledged, and the sync is never retried.",
  reaches: ["disk/torn-write-cut", "raft/follower-restarted"],
  cluster: { voters: [3, 3, 5] },
  faults: (context) => [
    ...repeatFault(failedSyncs, context, { quietMs: 3_000, lengthMs: 2_000 }),
    ...repeatFault(powerLosses, context, { quietMs: 12_000, lengthMs: 1_000 }),
    ...repeatFault(kills, context, { quietMs: 12_000, lengthMs: 1_000 }),
  ],
  durationMs: { sim: 55_000, real: 24_000 },
  shortRun: inMostSeeds(8_000),
});
