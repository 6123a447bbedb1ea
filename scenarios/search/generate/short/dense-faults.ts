/*
 * Generates faults that follow each other closely, for short runs and for varied plans. Times are multiples of the
 * election timeout. Episodes follow one another, so the cluster still commits entries between them. In half of the
 * runs a second, sparser sequence overlaps the first.
 */

import { defaultMemberConfig, type Random } from "../../../../core/index.ts";
import type { PlannedFault } from "../../../plan/faults/faults.ts";
import type { CriticalMoment } from "../../../plan/faults/moments.ts";
import { at } from "../../../plan/faults/timeline.ts";
import type { GenerationContext } from "../../../plan/scenario.ts";
import { between, oneOf, someOf, withProbability } from "../../../random-values.ts";
import { electionMsOf, type FaultClass, sequence } from "../sequence.ts";
import { optionalClasses, plainClasses, transfers } from "../swarm.ts";

export interface DenseOptions {
  /** Start of the first episode. */
  readonly fromMs: number;
  /** Classes that take part in addition to a few random ones. */
  readonly classes: readonly FaultClass[];
  /** An episode with a fault that is not allowed is generated again. */
  readonly isAllowed: (planned: PlannedFault) => boolean;
}

/** Returns faults from `fromMs` on. The caller drops those that lie beyond the safety phase. */
export function denseFaults(context: GenerationContext, options: DenseOptions): PlannedFault[] {
  const random = context.random.fork("dense");
  const classes: readonly [FaultClass, ...FaultClass[]] = [
    interruptsAfter(momentsOf(context)),
    ...someOf(random, [...plainClasses, ...optionalClasses, transfers], between(random, { min: 1, max: 3 })),
    ...options.classes,
  ];
  const electionMs = electionMsOf(context);
  const episodeContext = { ...context, random, members: [...context.members, ...context.spares] };
  const sequenceFrom = (firstMs: number, quietMsMax: number): PlannedFault[] =>
    sequence({
      firstMs,
      endMs: context.safetyMs,
      lengthMs: () => lengthOf(random, electionMs),
      fill: (episode) => {
        const items = oneOf(random, classes).generate(episode, episodeContext);
        return items.length > 0 && items.every(options.isAllowed)
          ? { items, nextMs: 1 + episode.untilMs + random.below(quietMsMax) }
          : { items: [], nextMs: 1 + episode.fromMs };
      },
    });
  const faults = sequenceFrom(options.fromMs, oneOf(random, [1, 2, 4]) * electionMs);
  if (withProbability(random, 50))
    faults.push(...sequenceFrom(options.fromMs + random.below(3 * electionMs), 6 * electionMs));
  return withWorkingQuorum(faults, context);
}

/**
 * The end of the safety phase may heal only a quorum, which must then make progress. A leader outside of it prevents that
 * if its disk is slow. Without pre-vote and check-quorum, so does a member that keeps only some of its links.
 */
function withWorkingQuorum(faults: readonly PlannedFault[], { safetyMs, config }: GenerationContext): PlannedFault[] {
  const lastMs = safetyMs - 1;
  const inTime = faults.map(({ atMs, fault }) => ({
    atMs: fault.fault === "slowDisk" ? Math.min(atMs, lastMs) : atMs,
    fault,
  }));
  return config.preVote && config.checkQuorum ? inTime : [...inTime, at(lastMs).healNetwork()];
}

/** Shorter than a round trip, shorter than an election, or long enough for another leader to commit entries. */
function lengthOf(random: Random, electionMs: number): number {
  const beyondElection = { min: 2 * electionMs, max: 4 * electionMs };
  return between(random, oneOf(random, [{ min: 1, max: 10 }, { min: 10, max: 2 * electionMs }, beyondElection]));
}

type Moments = readonly [CriticalMoment, ...CriticalMoment[]];

/** Faults directly after one of these moments. */
export const interruptsAfter = (moments: Moments): FaultClass => ({
  name: "interrupts",
  generate: ({ fromMs, untilMs }, { random, config, link }) => {
    const by = oneOf(random, [
      "kill",
      "powerLoss",
      "powerLoss",
      "isolate",
      "isolate",
      "clogLinks",
      "pause",
      "slowDisk",
    ]);
    // The time of this pause is unknown, so a clock jump could hide it: see visible-pauses.ts.
    if (by === "pause" && config.leaseReads) return [];
    return [
      at(fromMs).interrupt({
        after: oneOf(random, moments),
        count: oneOf(random, [1, 1, 2, 3]),
        by,
        target: oneOf(random, ["self", "self", "self", "leader", "follower"]),
        // After this delay some of the messages in flight have arrived, and others have not.
        delayMs: withProbability(random, 60) ? 0 : random.below(2 * link.maxDelayMs + 1),
        forMs: untilMs - fromMs,
      }),
    ];
  },
});

export const snapshotMoments: Moments = [
  "snapshotChunkSent",
  "snapshotChunkReceived",
  "backendSyncStarted",
  "snapshotInstalled",
  "logCompacted",
];

/** The moments that are likely to occur with these settings. */
function momentsOf({ config, spares }: GenerationContext): Moments {
  const moments: [CriticalMoment, ...CriticalMoment[]] = [
    "recoveryAsked",
    "voteRequested",
    "voteAnswered",
    "leaderElected",
    "appendSent",
    "appendAccepted",
    "appendRejected",
    "logWritten",
    "writeForwarded",
    "readForwarded",
    "replySent",
  ];
  if (config.snapshotEntries <= 20) moments.push(...snapshotMoments);
  if (config.segmentBytesMax < defaultMemberConfig.segmentBytesMax) moments.push("segmentsChanged");
  if (spares.length > 0) moments.push("membersChanged");
  return moments;
}
