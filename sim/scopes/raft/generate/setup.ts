/*
 * Generates the setup of a run. Limits are often tiny, so that a few entries reach them.
 */

import type { Random } from "../../../../core/raft-only.ts";
import { oneOf, withProbability } from "../../../../scenarios/random-values.ts";
import { finalChecks, memberNames, type RaftSetup } from "../plan/setup.ts";

export function generateSetup(random: Random): RaftSetup {
  const hasSpares = withProbability(random, 45);
  const voters = hasSpares ? oneOf(random, [1, 1, 1, 2, 3, 3, 4]) : oneOf(random, [2, 3, 3, 3, 3, 4, 4, 5]);
  const learners = voters < 5 ? oneOf(random, [0, 0, 1]) : 0;
  const leaseReads = withProbability(random, 15);
  const clocks = leaseReads || withProbability(random, 5);
  const electionTicks = clocks ? oneOf(random, [3, 4, 6]) : oneOf(random, [2, 3, 5]);
  return {
    voters,
    learners,
    spares: hasSpares ? Math.min(3, memberNames.length - voters - learners) : 0,
    slowDisks: withProbability(random, 60),
    clocks,
    recovery: withProbability(random, voters === 1 ? 90 : 50),
    logFormat: withProbability(random, 30),
    finalCheck: oneOf(random, finalChecks),
    config: {
      tickMs: oneOf(random, [100, 400, 400]),
      electionTicks,
      preVote: withProbability(random, 50),
      checkQuorum: leaseReads || withProbability(random, 60),
      leaseReads,
      soleVoterAtOnce: withProbability(random, 70),
      distrustDisk: withProbability(random, voters === 1 ? 4 : 15),
      appendBytesMax: oneOf(random, [0, 50, 1_000_000]),
      appendsInFlightMax: oneOf(random, [1, 2, 16]),
      appendsInFlightBytesMax: oneOf(random, [1, 60, 1_000_000]),
      uncommittedBytesMax: oneOf(random, [100, 1_000_000, 1_000_000]),
      proposalsMax: oneOf(random, [1, 3, 1_000, 1_000]),
      snapshotCatchUpEntries: oneOf(random, [0, 0, 1, 3]),
      snapshotChunkBytes: oneOf(random, [8, 32, 100, 100]),
      segmentBytesMax: oneOf(random, [200, 200, 400, 2_000]),
      ...(withProbability(random, 20) && { thresholdMax: oneOf(random, [2, 3, 40]) }),
      // An entry counts about 260 bytes. With little room, compactions pass followers, which then need snapshots.
      catchUpBytesMax: oneOf(random.fork("catchUpBytesMax"), [0, 0, 600, 1_000_000]),
      ...(leaseReads && electionTicks > 4 && { leaseAllowanceTicks: oneOf(random, [2, 3]) }),
    },
  };
}
