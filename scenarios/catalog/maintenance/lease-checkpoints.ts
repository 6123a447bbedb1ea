/*
 * Leases that last longer than any leader, while each leader writes checkpoints of their remaining time to the log.
 * Leaders crash, lose power or transfer leadership, one fault at a time, so that a working leader is soon elected. A
 * lease that is not renewed must expire although no leader stays for its whole time to live.
 */

import type { MemberConfig, Random } from "../../../core/index.ts";
import { at } from "../../plan/faults/timeline.ts";
import type { Pace } from "../../plan/profile.ts";
import { inMostSeeds } from "../../plan/scenario.ts";
import { oneOf } from "../../random-values.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";
import { episodes } from "../../search/generate/sequence.ts";
import { leases } from "../../search/generate/workload/lease.ts";
import { standardWorkload } from "../../search/generate/workload/mix.ts";
import { gets, puts } from "../../search/generate/workload/register.ts";

/** Short elections: a leader change must prolong a lease by much less than a leader's time in office. */
const quick = (random: Random): Partial<MemberConfig> => ({
  leaseCheckMs: 100,
  leaseCheckpointsPerCheckMax: oneOf(random, [10, 1_000]),
  tickMs: 30,
  electionTicks: 8,
});

/** A real process may wait longer for the CPU than such a short election takes, so drills use slower timers. */
const atEase: Partial<MemberConfig> = { tickMs: 100, electionTicks: 10 };

/** Leases last as long as two or three leaders. */
const timesOf = ({ hasExactTiming }: Pace) =>
  hasExactTiming
    ? { ttlSeconds: { min: 6, max: 15 }, leaders: { quietMs: 3_500, lengthMs: 1_000 } }
    : { ttlSeconds: { min: 12, max: 20 }, leaders: { quietMs: 6_000, lengthMs: 2_500 } };

export default scenario({
  name: "lease-checkpoints",
  why: "Leader changes neither keep an unrenewed lease alive forever nor end a renewed one early.",
  reaches: ["lease/resumed-from-checkpoint", "lease/renewal-waited-for-checkpoint"],
  ownMembersWhy: "etcd writes lease checkpoints every five minutes, which is longer than a drill",
  cluster: {
    voters: 3,
    config: (random, _world, { pace }) => ({
      leaseCheckpoints: true,
      leaseCheckpointMs: oneOf(random, [200, 500, 1_000]),
      checkQuorum: true,
      ...(pace.hasExactTiming ? quick(random) : atEase),
    }),
  },
  link: { minDelayMs: 1, maxDelayMs: 5, lossPpm: 0, duplicatePpm: 1_000, reorderPpm: 1_000 },
  workload: (context) =>
    standardWorkload({
      operationsPerSecond: 30,
      swarm: false,
      // Some leases are used for many seconds, so that renewals meet checkpoints. All are left to expire in the end.
      sources: [
        leases({ weight: 12, ttlSeconds: timesOf(context.pace).ttlSeconds, uses: { min: 3, max: 60 } }),
        puts(2),
        gets(2),
      ],
    })(context),
  faults: (context) =>
    episodes(context.random.fork("ends"), context, timesOf(context.pace).leaders).flatMap(
      ({ fromMs, untilMs }, number) => {
        const random = context.random.fork(`end/${number}`);
        return oneOf(random, [
          [at(fromMs).kill("leader"), at(untilMs).restart("all")],
          [at(fromMs).powerLoss("leader"), at(untilMs).restart("all")],
          [at(fromMs).transferLeader("follower")],
        ]);
      },
    ),
  durationMs: { sim: 55_000, real: 40_000 },
  shortRun: inMostSeeds(18_000),
});
