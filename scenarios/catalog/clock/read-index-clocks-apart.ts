/*
 * The same clocks that make lease reads stale (lease-reads-clocks-apart). Reads that a quorum confirms do not depend on
 * any clock.
 */

import { inMostSeeds } from "../../plan/scenario.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";
import { clocksApart, readersAndWriters } from "./clocks-apart.ts";

export default scenario({
  name: "read-index-clocks-apart",
  why: "Reads confirmed by a quorum are never stale, however far the clocks drift apart.",
  reaches: ["read/aborted-at-leader"],
  cluster: { voters: 3, config: { leaseReads: false }, swarm: false },
  link: { minDelayMs: 1, maxDelayMs: 8, lossPpm: 0, duplicatePpm: 0, reorderPpm: 0 },
  workload: readersAndWriters(3),
  faults: clocksApart,
  durationMs: { sim: 40_000, real: 20_000 },
  shortRun: inMostSeeds(20_000),
});
