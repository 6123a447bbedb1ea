/*
 * Breaks the assumption of lease reads: clocks drift apart by far more than the allowance. An isolated leader still
 * believes in its lease after the others have elected a new leader, and answers reads with stale data.
 */

import { inMostSeeds } from "../../plan/scenario.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";
import { clocksApart, readersAndWriters } from "./clocks-apart.ts";

export default scenario({
  name: "lease-reads-clocks-apart",
  why: "Lease reads rely on clocks: if clocks drift beyond the allowance, reads become stale and the linearizability check reports it.",
  reaches: ["read/served-by-lease"],
  ownMembersWhy: "etcd has no lease reads",
  cluster: { voters: 3, config: { leaseReads: true }, swarm: false },
  link: { minDelayMs: 1, maxDelayMs: 8, lossPpm: 0, duplicatePpm: 0, reorderPpm: 0 },
  // With one key, the first read of an old revision also has an old value.
  workload: readersAndWriters(1),
  faults: clocksApart,
  durationMs: { sim: 40_000, real: 20_000 },
  shortRun: inMostSeeds(20_000),
  meant: { violated: "linearizable", withinSeeds: 12 },
});
