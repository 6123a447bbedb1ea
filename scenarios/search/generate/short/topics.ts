/*
 * The topics of short runs in the simulator.
 *
 * No topic flips a stored value: a compaction or a snapshot may hide it, and no check of client results would apply.
 */

import { defaultMemberConfig, type Random } from "../../../../core/index.ts";
import type { PlannedFault } from "../../../plan/faults/faults.ts";
import { at } from "../../../plan/faults/timeline.ts";
import type { Pace } from "../../../plan/profile.ts";
import type { GenerationContext } from "../../../plan/scenario.ts";
import { between, oneOf, someOf, withProbability } from "../../../random-values.ts";
import { electionMsOf } from "../sequence.ts";
import {
  badLinks,
  clockDrifts,
  clockJumps,
  clogs,
  defragments,
  fullDisks,
  isolation,
  kills,
  pauses,
  powerLosses,
  slowDisks,
  transfers,
} from "../swarm.ts";
import type { Topic, TopicOf } from "../topic.ts";
import { leases } from "../workload/lease.ts";
import { compactions, rangeDeletes, ranges } from "../workload/range.ts";
import { gets, puts } from "../workload/register.ts";
import { readOnlyTxns, wideTxns } from "../workload/txn.ts";
import { interruptsAfter, snapshotMoments } from "./dense-faults.ts";
import {
  crashLoops,
  interruptedCatchUps,
  restartsDuringCommits,
  returnsToSlowLeader,
  slowCrashLoops,
} from "./fault-sequences.ts";
import { withOneStateLoss } from "./one-state-loss.ts";
import { membershipChanges } from "./random-changes.ts";

const kib = 1_024;

const { uncommittedBytesMax, proposalsMax, requestBytesMax } = defaultMemberConfig;
/** The simulator checks the tasks of a leader only if no limit refuses its proposals. */
const withoutLimits = { uncommittedBytesMax, proposalsMax, requestBytesMax };

const crashes: TopicOf = () => ({
  config: { segmentBytesMax: kib },
  sources: [puts(80)],
  classes: [
    powerLosses,
    slowDisks,
    crashLoops,
    restartsDuringCommits,
    restartsDuringCommits,
    slowCrashLoops,
    slowCrashLoops,
    interruptsAfter(["segmentsChanged", "writeForwarded", "readForwarded"]),
  ],
});

/** Members restart while their writes are in flight, and clients write to them again at once. */
const restarts: TopicOf = () => ({
  voters: 3,
  sources: [puts(300)],
  keepsClients: true,
  classes: [crashLoops, slowCrashLoops, restartsDuringCommits, restartsDuringCommits, restartsDuringCommits],
});

const elections: TopicOf = () => ({
  classes: [isolation, transfers, interruptsAfter(["leaderElected", "voteAnswered", "transferStarted", "appendSent"])],
});

const snapshots: TopicOf = (random) => ({
  config: {
    snapshotEntries: oneOf(random, [1, 3, 8]),
    snapshotCatchUpEntries: oneOf(random, [0, 0, 2]),
    snapshotChunkBytes: oneOf(random, [128, 512, 4 * kib]),
    // The members' own writes during one transfer must fit. Otherwise a follower never catches up, by design.
    catchUpBytesMax: oneOf(random.fork("catchUpBytesMax"), [2 * kib, 2 * kib, 16 * kib, 1_024 * kib]),
  },
  // Only faults lose messages. Each lost chunk costs half an election timeout, and a snapshot may have a hundred.
  link: { minDelayMs: 1, maxDelayMs: oneOf(random, [2, 10]), lossPpm: 0, duplicatePpm: 10_000, reorderPpm: 10_000 },
  // Five voters still commit while one is away and the disk of another is slow.
  voters: [3, 3, 5],
  classes: [
    oneOf(random, [isolation, kills, clogs, badLinks]),
    returnsToSlowLeader,
    interruptedCatchUps,
    interruptsAfter(snapshotMoments),
  ],
});

/**
 * n1 never writes checkpoints. If all members do, the check `leases` uses a bound which assumes that checkpoints are
 * committed in time. Lossy links and low limits delay them without any fault.
 */
export const mayCheckpoint = (name: string): boolean => name !== "n1";

const leaseTimes: TopicOf = (random) => ({
  config: {
    ...withoutLimits,
    leaseCheckpointMs: oneOf(random, [100, 300]),
    leaseCheckMs: 100,
    keysPerStepMax: oneOf(random, [1, 1_000]),
  },
  memberConfig: (own, _world, name) => ({ leaseCheckpoints: mayCheckpoint(name) && withProbability(own, 80) }),
  sources: [
    leases({
      weight: 150,
      ttlSeconds: { min: 1, max: oneOf(random, [3, 10, 20]) },
      uses: { min: 3, max: 20 },
      keysUnordered: true,
      // A client may choose any signed 64-bit id, including those that a double cannot hold.
      firstId: oneOf(random.fork("ids"), [1n, 2n ** 62n, -(2n ** 31n), -(2n ** 63n)]),
    }),
  ],
  classes: [isolation, transfers, interruptsAfter(["renewalForwarded", "leaderElected"])],
});

const clocks: TopicOf = (random) => ({
  config: withProbability(random, 70) ? { leaseReads: true, checkQuorum: true } : {},
  sources: [gets(60), puts(30)],
  classes: [clockJumps, clockDrifts, oneOf(random, [isolation, pauses, transfers])],
});

const members: TopicOf = (random) => {
  const strictReconfig = withProbability(random, 20);
  return {
    config: { ...withoutLimits, strictReconfig, learnersMax: oneOf(random, [1, 3]) },
    voters: [3, 3, 3, 4, 2, 1],
    spares: [1, 2],
    classes: [interruptsAfter(["membersChanged"])],
    editFaults: (faults, context) => [
      ...faults,
      ...membershipChanges(context, { quietMs: electionMsOf(context), lengthMs: electionMsOf(context) }),
    ],
    // The strict checks refuse changes until members have been connected for 5 s.
    durationMs: strictReconfig ? 12_000 : 0,
  };
};

/** A learner joins. The operator asks for its promotion while the learner, the leader or both are cut off. */
const learners: TopicOf = (random) => ({
  config: { ...withoutLimits, strictReconfig: false, promoteLearners: withProbability(random, 30) },
  voters: [3, 3, 1],
  spares: 1,
  sources: [puts(60)],
  editFaults: (faults, context) => {
    const [learner = ""] = context.spares;
    const electionMs = electionMsOf(context);
    const own = context.random.fork("learner");
    const failsMs = between(own, { min: 4 * electionMs, max: 5 * electionMs });
    const askedMs = failsMs + between(own, { min: 200, max: 2 * electionMs });
    const leaderFailsMs = askedMs + own.below(electionMs);
    // The second request arrives between the failure of the leader and the next election.
    const requestsMs = context.config.promoteLearners ? [] : [askedMs, leaderFailsMs + own.below(electionMs)];
    return [
      at(2 * electionMs).addLearner(learner),
      at(failsMs).isolate(oneOf(own, [learner, learner, learner, "leader"])),
      ...(withProbability(own, 70) ? [at(leaderFailsMs).isolate("leader")] : []),
      ...requestsMs.map((ms) => at(ms).promoteMember(learner)),
      at(leaderFailsMs + 2 * electionMs).healNetwork(),
      ...faults.filter(({ atMs }) => atMs > leaderFailsMs),
    ];
  },
  // Ten of the longest election timeouts: the links are healed within the safety phase.
  durationMs: 10_000,
});

/** A rolling upgrade or downgrade. Each step is planned twice, because other faults may prevent it. */
function releaseChanges(
  { members: names, safetyMs, random }: GenerationContext,
  percent: { readonly upgrade: number; readonly unfinished: number },
): PlannedFault[] {
  const own = random.fork("releases");
  const within = (from: number, to: number) => at(from * safetyMs + own.below(Math.ceil((to - from) * safetyMs)));
  const isUpgrade = withProbability(own, percent.upgrade);
  const preparation = isUpgrade
    ? names.map((name) => at(0).changeRelease(name, "3.6.0"))
    : [within(0.2, 0.3).enableDowngrade("3.6.0"), within(0.3, 0.5).enableDowngrade("3.6.0")];
  // Some operators stop before the last member, so that releases stay mixed.
  const changed = withProbability(own, percent.unfinished) ? names.slice(0, -1) : names;
  const steps = [...changed, ...changed].map((name) =>
    isUpgrade ? within(0.3, 0.8).changeRelease(name, "3.7.0") : within(0.4, 1).changeRelease(name, "3.6.0"),
  );
  return [...preparation, ...steps];
}

const releases: TopicOf = () => ({
  config: { ...withoutLimits, versionCheckMs: 200 },
  editFaults: (faults, context) => [...faults, ...releaseChanges(context, { upgrade: 40, unfinished: 20 })],
  durationMs: 8_000,
});

/**
 * Releases change in a cluster with a learner. It is a demoted voter: a new member might join only after the upgrade, and
 * its old release would then be the operator's mistake.
 */
const releasesWithLearner: TopicOf = () => ({
  config: { ...withoutLimits, versionCheckMs: 200, strictReconfig: false, promoteLearners: false },
  voters: 4,
  editFaults: (faults, context) => [
    ...faults,
    at(2 * electionMsOf(context)).changeMembers({ demote: context.members.slice(-1) }),
    ...releaseChanges(context, { upgrade: 80, unfinished: 80 }),
  ],
  durationMs: 8_000,
});

const space: TopicOf = (random) => ({
  // disk/quota-reached.ts explains why only a few revisions fit this quota.
  config: {
    ...withoutLimits,
    quotaBytes: oneOf(random, [28 * kib, 28 * kib, -1]),
    autoCompactionRevisions: 3,
    autoCompactionCheckMs: oneOf(random, [1_500, 3_000]),
    compactionEntriesPerTickMax: 1_000,
  },
  sources: [puts(80, { valueBytes: 250 })],
  classes: [defragments, fullDisks, fullDisks, interruptsAfter(["alarmsChanged"])],
});

const slices: TopicOf = (random) => ({
  config: { readEntriesPerStepMax: oneOf(random, [1, 2]), keysPerStepMax: oneOf(random, [1, 2, 4]) },
  sources: [ranges(30), readOnlyTxns(10), wideTxns(30), rangeDeletes(6), compactions(8)],
});

const maintenance: TopicOf = (random) => ({
  config: {
    ...oneOf(random, [{ autoCompactionRevisions: 5, autoCompactionCheckMs: 300 }, { autoCompactionPeriodMs: 1_000 }]),
    compactionEntriesPerTickMax: 5,
    versionCheckMs: 200,
    corruptCheckMs: 1_000,
    compactHashCheckMs: 1_000,
    initialCorruptCheck: withProbability(random, 50),
  },
});

const users: TopicOf = () => ({ hasUsers: true, durationMs: 8_000 });

const stateLoss: TopicOf = () => ({
  sources: [puts(40)],
  editFaults: withOneStateLoss,
  durationMs: 12_000,
});

/** Members give up on requests before their clients do. */
const overload: TopicOf = (random) => ({
  config: {
    proposalsMax: oneOf(random, [1, 2, 4]),
    applyLagEntriesMax: 3,
    requestTimeoutMs: oneOf(random, [400, 1_200]),
  },
  classes: [isolation, slowDisks],
});

/** A member is cut off for longer than a keep-alive waits, and than a stream that requires a leader may stay. */
const streams: TopicOf = (random) => ({
  config: { requestTimeoutMs: 400, watchProgressMs: 200, streamsMax: oneOf(random, [4, 8]) },
  sources: [leases({ weight: 300, ttlSeconds: { min: 5, max: 10 }, uses: { min: 5, max: 20 } })],
  keepsClients: true,
  watchers: 3,
  editFaults: (faults, context) => {
    const electionMs = electionMsOf(context);
    const target = oneOf(context.random.fork("isolated"), ["leader", "follower"]);
    return [at(3 * electionMs).isolate(target), ...faults.filter(({ atMs }) => atMs > 9 * electionMs)];
  },
  durationMs: 10_000,
});

/** The operator asks for changes of a cluster in which half of the voters are down, or just fewer. */
const riskyChanges: TopicOf = () => ({
  config: { ...withoutLimits, strictReconfig: true },
  voters: [3, 3, 4, 5],
  spares: 1,
  editFaults: (_faults, { members: voters, spares: [spare = ""], random }) => {
    const own = random.fork("risky");
    // The strict checks refuse changes until members have been connected for 5 s.
    const asked = at(6_000);
    const [target = ""] = someOf(own, voters, 1);
    const requests = [
      asked.addVoter(spare),
      asked.addLearner(spare),
      asked.removeMember(target),
      asked.changeMembers({ add: [spare], remove: [target] }),
    ] as const;
    return [...someOf(own, voters, voters.length >> 1).map((name) => at(5_500).kill(name)), oneOf(own, requests)];
  },
  durationMs: 7_000,
});

/** These topics leave the assumptions of all others intact. */
const combinable = [
  crashes,
  restarts,
  elections,
  snapshots,
  snapshots,
  leaseTimes,
  leaseTimes,
  clocks,
  slices,
  maintenance,
] as const;
/** A run has at most one of these. */
const exclusive = [
  members,
  members,
  learners,
  learners,
  releases,
  releasesWithLearner,
  space,
  users,
  stateLoss,
  overload,
  streams,
  riskyChanges,
] as const;

/** Selects one or two topics. The settings of the second override those of the first. */
export function generateTopics(random: Random, pace: Pace): readonly Topic[] {
  const main = oneOf(random, [...combinable, ...exclusive])(random, pace);
  return withProbability(random, 80) ? [oneOf(random, combinable)(random, pace), main] : [main];
}
