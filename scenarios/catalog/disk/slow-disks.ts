/*
 * Slows the syncs of one member after another. Acknowledgements must wait for them.
 */

import { inMostSeeds } from "../../plan/scenario.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";
import { repeatFault } from "../../search/generate/sequence.ts";
import { kills, powerLosses, slowDisks } from "../../search/generate/swarm.ts";

export default scenario({
  name: "slow-disks",
  why: "A slow sync delays acknowledgements; none is sent early, and the leader is not deposed again and again.",
  reaches: ["raft/commit-before-own-write", "read/waited-for-apply"],
  faults: (context) => [
    ...repeatFault(slowDisks, context, { quietMs: 2_000, lengthMs: 5_000 }),
    ...repeatFault(powerLosses, context, { quietMs: 8_000, lengthMs: 1_000 }),
    ...repeatFault(kills, context, { quietMs: 10_000, lengthMs: 1_000 }),
  ],
  durationMs: { sim: 55_000, real: 20_000 },
  shortRun: inMostSeeds(8_000),
});
