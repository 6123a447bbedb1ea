/*
 * Leases under clocks that disagree. Each member's clock runs up to 1 % fast or slow, some jump ahead by less than half
 * a second, and leaders change.
 *
 * Times to live are 5 to 10 s, so drift and jumps together stay below 600 ms. A larger deviation is a bug and cannot be
 * explained by the clocks: a lease that ends earlier than that, or that is alive after its expiry was seen.
 */

import { at } from "../../plan/faults/timeline.ts";
import { inMostSeeds } from "../../plan/scenario.ts";
import { between } from "../../random-values.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";
import { episodes, repeatFault } from "../../search/generate/sequence.ts";
import { kills } from "../../search/generate/swarm.ts";
import { leases } from "../../search/generate/workload/lease.ts";
import { standardWorkload } from "../../search/generate/workload/mix.ts";
import { gets, puts } from "../../search/generate/workload/register.ts";
import { compareAndSets } from "../../search/generate/workload/txn.ts";

export default scenario({
  name: "clock-drift-leases",
  why: "A lease never ends before its time to live has passed on the leader's clock, and an expired lease never comes back.",
  reaches: ["lease/expired", "lease/inherited"],
  cluster: { voters: 3, clockOffsetMsMax: 3_600_000 },
  workload: standardWorkload({
    operationsPerSecond: 60,
    swarm: false,
    sources: [leases({ weight: 10, ttlSeconds: { min: 5, max: 10 } }), puts(3), gets(3), compareAndSets(2)],
  }),
  faults: (context) => [
    // Drift is a fault and not a setting of the member, so that the history contains it and the checks can allow for
    // it.
    ...context.members.map((name) =>
      at(0).clockDrift(name, between(context.random.fork(`drift/${name}`), { min: -10_000, max: 10_000 })),
    ),
    ...repeatFault(kills, context, { quietMs: 8_000, lengthMs: 2_000 }),
    ...episodes(context.random.fork("jumps"), context, { quietMs: 6_000, lengthMs: 6_000 }).map(
      ({ fromMs }, number) => {
        const random = context.random.fork(`jump/${number}`);
        const member = context.members[random.below(context.members.length)] ?? "";
        return at(fromMs).clockJump(member, between(random, { min: 50, max: 400 }));
      },
    ),
  ],
  durationMs: { sim: 55_000, real: 30_000 },
  shortRun: inMostSeeds(16_000),
});
