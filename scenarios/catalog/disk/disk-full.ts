/*
 * Fills a member's disk: its backend cannot commit, and its log has only the space that was reserved for it. The member
 * raises the NOSPACE alarm while it still can. From then on every member refuses requests that add bytes, while reads,
 * deletes and compactions continue.
 *
 * An operator frees space and disarms the alarm, and writes continue. If the reserved space is used up first, a
 * real member waits for space. A simulated one ends, and restarts with everything it acknowledged.
 */

import { inMostSeeds } from "../../plan/scenario.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";
import { repeatFault } from "../../search/generate/sequence.ts";
import { fullDisks, isolation, kills, powerLosses } from "../../search/generate/swarm.ts";

export default scenario({
  name: "disk-full",
  why: "A full disk stops writes and raises an alarm; no acknowledged write is lost, and writes continue once there is space.",
  reaches: ["maintenance/no-space-alarm-raised", "maintenance/alarm-disarmed"],
  cluster: { voters: [3, 3, 5] },
  faults: (context) => [
    ...repeatFault(fullDisks, context, { quietMs: 4_000, lengthMs: 3_000 }),
    ...repeatFault(kills, context, { quietMs: 9_000, lengthMs: 1_000 }),
    ...repeatFault(powerLosses, context, { quietMs: 12_000, lengthMs: 1_000 }),
    ...repeatFault(isolation, context, { quietMs: 12_000, lengthMs: 2_000 }),
  ],
  durationMs: { sim: 55_000, real: 24_000 },
  shortRun: inMostSeeds(8_000),
});
