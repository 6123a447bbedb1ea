/*
 * Changes the rights of users while they work and while members restart, are isolated, and catch up by snapshots. A
 * snapshot replaces users, roles and tokens on the member that a client uses.
 *
 * All members must decide alike: if one applies a request that another refuses, their data differ from then on.
 */

import { standardChecks } from "../../plan/checks.ts";
import { inMostSeeds } from "../../plan/scenario.ts";
import { oneOf } from "../../random-values.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";
import { isolation, kills, partitions, pauses, powerLosses, swarmOf } from "../../search/generate/swarm.ts";
import { usersAndRights } from "../../search/generate/workload/users.ts";

export default scenario({
  name: "users-and-roles",
  why: "A user can do only what was granted, at every member, and granted rights are not refused.",
  reaches: ["auth/committed-write-denied"],
  cluster: {
    voters: [3, 3, 5],
    config: (random) => ({ snapshotEntries: oneOf(random, [20, 60]), snapshotCatchUpEntries: oneOf(random, [0, 5]) }),
  },
  workload: usersAndRights(),
  killsSuffice: true,
  faults: (context) => swarmOf([isolation, partitions, kills, powerLosses, pauses], context),
  durationMs: { sim: [12_000, 20_000, 30_000], real: 25_000 },
  shortRun: inMostSeeds(8_000),
  checks: [...standardChecks, "rights"],
});
