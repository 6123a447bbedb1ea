/*
 * Locks as etcd's client libraries build them, while members pause, crash and are isolated. A client whose lease has
 * expired still believes that it holds the lock. The fence protects the data: each write names the revision of the
 * holder's key, and fails when that key is gone.
 */

import { standardChecks } from "../../plan/checks.ts";
import { inMostSeeds } from "../../plan/scenario.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";
import { isolation, kills, pauses, swarmOf } from "../../search/generate/swarm.ts";
import { locks } from "../../search/generate/workload/lock.ts";
import { standardWorkload } from "../../search/generate/workload/mix.ts";
import { gets } from "../../search/generate/workload/register.ts";

export default scenario({
  name: "fenced-locks",
  why: "A fenced write succeeds only while the lock holder's key exists, even if the holder does not know that it lost the lock.",
  reaches: ["lease/expired", "lease/revoke-deleted-key"],
  workload: standardWorkload({
    operationsPerSecond: 40,
    swarm: false,
    sources: [locks({ weight: 5, ttlSeconds: 2 }), gets(1)],
  }),
  faults: (context) => swarmOf([isolation, pauses, kills], context),
  durationMs: { sim: 55_000, real: 25_000 },
  shortRun: inMostSeeds(8_000),
  checks: [...standardChecks, "locks"],
});
