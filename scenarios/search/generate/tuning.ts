/*
 * Generates settings of members for each seed. About half of the settings keep their default; the others take a value
 * near the limits of what makes sense. Some bugs never occur with fixed settings.
 */
import type { MemberConfig, Random } from "../../../core/index.ts";
import type { WorldProfile } from "../../plan/profile.ts";
import { oneOf, withProbability } from "../../random-values.ts";

type Choices = { readonly [Field in keyof MemberConfig]?: readonly [MemberConfig[Field], ...MemberConfig[Field][]] };

const kib = 1_024;

/**
 * Settings in one group are generated together, because one of them alone would have no effect. Timers keep elections
 * within a few seconds, so that a run of a minute sees several. Limits of background work stay above what the workload
 * produces: otherwise watchers or leases would be late by design.
 */
const simulatedKnobs: readonly Choices[] = [
  { tickMs: [30, 50] },
  { electionTicks: [8, 15] },
  { preVote: [false] },
  { checkQuorum: [false] },
  { appendBytesMax: [0, kib, 16 * kib] },
  { appendsInFlightMax: [1, 2, 8], appendsInFlightBytesMax: [1, 2 * kib, 32 * kib] },
  { uncommittedBytesMax: [4 * kib, 64 * kib] },
  { snapshotEntries: [20, 100, 500], snapshotCatchUpEntries: [0, 5, 50], snapshotChunkBytes: [4 * kib, 32 * kib] },
  { catchUpBytesMax: [4 * kib, 32 * kib] },
  { segmentBytesMax: [4 * kib, 64 * kib] },
  { readRetryMs: [100, 200] },
  { proposalsMax: [16, 64] },
  { watchRepliesMax: [1, 4, 16] },
  { watchRevisionsPerReplyMax: [100, 300], watchersPerCatchUpMax: [4, 512] },
  { watchProgressMs: [200, 1_000] },
  { leaseCheckMs: [100, 500], leaseRevokesPerCheckMax: [20, 100] },
  { compactionEntriesPerTickMax: [5, 100] },
  { promoteLearners: [true] },
];

/**
 * Settings that most clusters do not use, or that make limits easy to reach. For scenarios that combine everything, in
 * addition to those above. Limits that only slow down work stay above what the workload produces, as above.
 */
const rareKnobs: readonly Choices[] = [
  { leaseReads: [true], checkQuorum: [true] },
  { leaseCheckpointMs: [300, 1_000], leaseCheckpointsPerCheckMax: [2, 1_000] },
  { autoCompactionRevisions: [1, 50, 300], autoCompactionCheckMs: [300, 2_000] },
  { autoCompactionPeriodMs: [500, 3_000] },
  { quotaBytes: [40 * kib, 48 * kib, 64 * kib], autoCompactionRevisions: [50], autoCompactionCheckMs: [1_000] },
  { versionCheckMs: [200, 1_000] },
  { corruptCheckMs: [300, 1_500] },
  { compactHashCheckMs: [300, 1_500] },
  { initialCorruptCheck: [true] },
  { compactionPauseMs: [0, 200] },
  { requestBytesMax: [200, 1_200] },
  { txnOperationsMax: [1, 3] },
  { applyLagEntriesMax: [5, 50] },
  { answerBytesPerStepMax: [64, 4 * kib] },
  { readEntriesPerStepMax: [1, 5, 100] },
  { watchBytesMax: [kib, 16 * kib], watchStreamBytesMax: [256, 4 * kib] },
  { watchBytesPerReplyMax: [2 * kib, 8 * kib] },
  { streamsMax: [8, 20] },
  { strictReconfig: [false] },
  { soleVoterAtOnce: [false] },
  { tokenTtlSeconds: [1, 3], tokensMax: [2, 8] },
  { passwordCallsMax: [1] },
  { keysPerStepMax: [3, 20] },
  { fastKeepAlive: [false], priorityRevokes: [true] },
];

/** Settings for which etcd has flags, at values that etcd accepts. */
const realKnobs: readonly Choices[] = [
  { tickMs: [50] },
  { electionTicks: [20] },
  { preVote: [false] },
  { snapshotEntries: [100, 1_000] },
];

const fieldsOf = (knobs: readonly Choices[]) => knobs.map((knob) => Object.entries(knob));
const knobFields = { all: fieldsOf(simulatedKnobs), ofFlags: fieldsOf(realKnobs), rare: fieldsOf(rareKnobs) } as const;

/** Returns generated values for about half of the groups. Absent fields keep their default. */
export function generateTuning(random: Random, { abilities }: WorldProfile): Partial<MemberConfig> {
  return generateKnobs(random, abilities.has("allSettings") ? knobFields.all : knobFields.ofFlags, 50);
}

/** Returns values for a few of the rare settings. Only a world with the ability `allSettings` can use them. */
export const generateRareTuning = (random: Random): Partial<MemberConfig> => generateKnobs(random, knobFields.rare, 15);

function generateKnobs(random: Random, knobs: ReturnType<typeof fieldsOf>, percent: number): Partial<MemberConfig> {
  const generated: { [field: string]: number | boolean } = {};
  for (const knob of knobs) {
    let isChosen = false;
    for (const [field, values] of knob) {
      const own = random.fork(field);
      isChosen ||= withProbability(own, percent);
      if (!isChosen) break;
      generated[field] = oneOf<number | boolean>(own, values);
    }
  }
  return generated;
}
