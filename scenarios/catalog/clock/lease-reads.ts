/*
 * Lease reads while their assumption holds. Clocks run up to 3 % fast or slow, which the allowance covers at every
 * generated election timeout. Clocks also jump. The allowance need not cover jumps, because members measure leases in
 * ticks and ticks do not jump. A paused member has no ticks, so no clock jumps back around a pause.
 *
 * Members pause, crash and are isolated in one or both directions. Leadership is transferred, sometimes to a member
 * that is unreachable.
 */

import { at } from "../../plan/faults/timeline.ts";
import { inMostSeeds } from "../../plan/scenario.ts";
import { between, oneOf, someOf, withProbability } from "../../random-values.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";
import { episodes, repeatFault } from "../../search/generate/sequence.ts";
import { isolation, kills, oneWayCuts, pauses } from "../../search/generate/swarm.ts";
import { withVisiblePauses } from "../../search/generate/visible-pauses.ts";
import { readersAndWriters } from "./clocks-apart.ts";

export default scenario({
  name: "lease-reads",
  why: "A read that the leader answers from its lease is as fresh as a read confirmed by a quorum.",
  reaches: ["read/served-by-lease", "read/lease-ended-by-transfer", "read/lease-ended-by-pause"],
  ownMembersWhy: "etcd has no lease reads",
  cluster: { voters: [3, 5], config: { leaseReads: true, checkQuorum: true } },
  workload: readersAndWriters(3),
  faults: (context) =>
    withVisiblePauses([
      ...context.members.map((name) =>
        at(0).clockDrift(name, between(context.random.fork(`drift/${name}`), { min: -30_000, max: 30_000 })),
      ),
      ...repeatFault(isolation, context, { quietMs: 4_000, lengthMs: 2_000 }),
      ...repeatFault(oneWayCuts, context, { quietMs: 6_000, lengthMs: 2_000 }),
      ...repeatFault(pauses, context, { quietMs: 5_000, lengthMs: 1_500 }),
      ...repeatFault(kills, context, { quietMs: 6_000, lengthMs: 500 }),
      ...episodes(context.random.fork("jumps"), context, { quietMs: 5_000, lengthMs: 100 }).map(
        ({ fromMs }, number) => {
          const own = context.random.fork(`jump/${number}`);
          const far = between(own, { min: 100, max: 3_000 });
          return at(fromMs).clockJump(
            oneOf(own, ["leader", ...context.members]),
            withProbability(own, 50) ? far : -far,
          );
        },
      ),
      ...episodes(context.random.fork("transfers"), context, { quietMs: 8_000, lengthMs: 1_000 }).flatMap(
        ({ fromMs, untilMs }, number) => {
          const own = context.random.fork(`transfer/${number}`);
          const [target = "follower"] = someOf(own, context.members, 1);
          const trouble = withProbability(own, 50) ? [at(fromMs - 10).isolate(target), at(untilMs).healNetwork()] : [];
          return [at(fromMs).transferLeader(target), ...trouble];
        },
      ),
    ]),
  durationMs: { sim: 50_000, real: 20_000 },
  shortRun: inMostSeeds(8_000),
});
