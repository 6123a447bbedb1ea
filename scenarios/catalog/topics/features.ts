/*
 * The features that a combined run can add to its main topic: kinds of calls, watchers, faults, settings and exercises.
 * Each is a small topic. A new row takes part in the search without further code.
 */
import type { MemberConfig, Random } from "../../../core/index.ts";
import { exerciseNames, exercises } from "../../plan/exercises.ts";
import type { Pace } from "../../plan/profile.ts";
import { defragmentAtStart } from "../../plan/profile.ts";
import { oneOf, upTo, withProbability } from "../../random-values.ts";
import { sequenceClasses, singleClasses } from "../../search/generate/fault-classes.ts";
import { crashesAtCalls, lastingStalls, stalls } from "../../search/generate/host-faults.ts";
import { type Feature, type FeatureKinds, featuresOfClasses, waits } from "../../search/generate/recipe.ts";
import { mayCheckpoint } from "../../search/generate/short/topics.ts";
import type { Topic } from "../../search/generate/topic.ts";
import { anyRequests } from "../../search/generate/workload/any-request.ts";
import { anyCaller, sessionGroup } from "../../search/generate/workload/callers.ts";
import { bulkPuts, closeCompactions, largePuts, pastTxns } from "../../search/generate/workload/costly.ts";
import type { ClientGroup } from "../../search/generate/workload/groups.ts";
import { lastingLeases, leases } from "../../search/generate/workload/lease.ts";
import { locks } from "../../search/generate/workload/lock.ts";
import { rangeDeletes, ranges } from "../../search/generate/workload/range.ts";
import { deletes, gets, oldGets, puts, serializableGets } from "../../search/generate/workload/register.ts";
import type { OperationSource } from "../../search/generate/workload/source.ts";
import { compareAndSets, comparisons, readOnlyTxns, wideTxns } from "../../search/generate/workload/txn.ts";
import { usersAndRights } from "../../search/generate/workload/users.ts";
import * as watch from "../../search/generate/workload/watch-kinds.ts";
import { jobs } from "./jobs.ts";
import { times } from "./search-scenario.ts";

type Features = { readonly [name: string]: Feature };

/** Whether the server or an exercise writes keys that the history lacks. */
export const hasUnrecordedWrites = ({ contenders, exercises: names = [] }: Topic): boolean =>
  contenders !== undefined || names.some((name) => exercises[name].beside === "unordered");

/** A group of clients with this source. Its size and rate vary over orders of magnitude. */
const calls = (
  sourceOf: (random: Random, pace: Pace) => OperationSource,
  callsPerSecondMax = 128,
  more: (random: Random) => Partial<ClientGroup> = () => ({}),
): Feature => ({
  generate: (random, pace) => {
    const group = {
      clients: upTo(random, 4),
      callsPerSecond: upTo(random, callsPerSecondMax, Math.ceil(callsPerSecondMax / 32)),
      sources: [sourceOf(random, pace)],
      burstEveryMs: oneOf(random, [1, 1, 100, 1_000]),
    };
    return { load: { groups: [{ ...group, ...more(random) }] } };
  },
});

const loads: Features = {
  anyRequests: calls((random) => anyRequests(1, random), 64, anyCaller),
  sessions: { generate: (random) => ({ load: { groups: [sessionGroup(random)] } }) },
  puts: calls(() => puts(1)),
  deletes: calls(() => deletes(1)),
  gets: calls(() => gets(1)),
  stayingGets: calls(
    () => gets(1),
    32,
    () => ({ stays: true }),
  ),
  serializableGets: calls(() => serializableGets(1)),
  oldGets: calls(() => oldGets(1)),
  ranges: calls(() => ranges(1), 16),
  rangeDeletes: calls(() => rangeDeletes(1), 16),
  compareAndSets: calls(() => compareAndSets(1)),
  comparisons: calls(() => comparisons(1), 64),
  wideTxns: calls(() => wideTxns(1), 16),
  readOnlyTxns: calls(() => readOnlyTxns(1), 16),
  bulkPuts: calls(() => bulkPuts(1), 16),
  pastTxns: { ...calls(() => pastTxns(1), 32), isRare: true },
  largePuts: calls(
    (random, pace) => largePuts(1, { min: 1, max: Math.min(pace.valueBytesMax, upTo(random, 1e6, 2e3)) }),
    4,
  ),
  compactions: calls(
    (random) => closeCompactions(1, { backMax: upTo(random, 256) - 1, physical: withProbability(random, 30) }),
    4,
  ),
  shortLeases: calls(
    (random) =>
      leases({
        weight: 1,
        ttlSeconds: { min: 1, max: 4 },
        keysUnordered: true,
        firstId: oneOf(random, [2n ** 40n, 2n ** 62n, -(2n ** 63n)]),
      }),
    32,
  ),
  lastingLeases: calls(() => lastingLeases(1), 64),
  locks: calls(() => locks({ weight: 1, ttlSeconds: 2 }), 32),
  /** These clients cancel many calls while the member works on them. */
  cancelledWrites: calls(
    (random) => oneOf(random, [puts(1), compareAndSets(1)]),
    8,
    (random) => ({ timeoutMs: upTo(random, 8) }),
  ),
  cancelledReads: calls(
    () => ranges(1),
    64,
    (random) => ({ timeoutMs: upTo(random, 4) }),
  ),
  users: {
    needs: ["users"],
    isRare: true,
    generate: (random) => {
      const workload = usersAndRights({
        operationsPerSecond: upTo(random, 128, 16),
        changeMs: upTo(random, 800, 50),
        hasAnyRequests: withProbability(random, 50),
      });
      return { load: { beside: { workload, user: "root" } } };
    },
  },
};

const watchers = (kind: watch.WatchKind): Feature => ({
  generate: (random) => {
    const asking = withProbability(random, 25) ? watch.askingForProgress(kind) : kind;
    const first = withProbability(random, 25) ? watch.crowded(asking) : asking;
    return { load: { watchers: [first, ...times(upTo(random, 3) - 1, () => asking)] } };
  },
  // Each watcher copies every large value.
  fits: ({ load }) => load?.isWatched !== false,
});

const watcherKinds: Features = {
  fromNow: watchers(watch.fromNow),
  fromThePast: watchers(watch.fromThePast),
  fromTheCompaction: watchers(watch.fromTheCompaction),
  fromTheNearFuture: watchers(watch.fromTheNearFuture),
  fromTheFarFuture: watchers(watch.fromTheFarFuture),
  ofFewKeys: watchers(watch.ofFewKeys(0)),
  oneKeyFromFarBack: watchers(watch.oneKeyFromFarBack),
  filtered: watchers(watch.filtered),
  vanishing: watchers(watch.vanishing),
  slowReader: { ...watchers(watch.slowReader), isRare: true },
  stalledReader: { ...watchers(watch.stalledReader), isRare: true },
};

/** Goroutines are what a simulated program has and a drill lacks, so these come in many of its runs. */
const schedules: Features = Object.fromEntries(
  Object.entries({
    lastingStalls: { editFaults: (planned, context) => [...lastingStalls(context), ...planned] },
    denseStalls: { classes: times(2, () => stalls) },
    crashesAtCalls: { classes: [crashesAtCalls] },
  } satisfies Record<string, Topic>).map(([name, topic]): [string, Feature] => [
    name,
    {
      needs: ["goroutines"],
      // Membership changes wait for each other in such a world, so they survive delays and short crashes.
      fits: ({ excludesFaults, spares }) => excludesFaults !== true || spares !== undefined,
      generate: () => topic,
    },
  ]),
);

const setting = (configOf: (random: Random) => Partial<MemberConfig>): Feature => ({
  generate: (random) => ({ config: configOf(random) }),
});
const flags = (flagsOf: (random: Random) => readonly string[]): Feature => ({
  needs: ["flags"],
  generate: (random) => ({ flags: flagsOf(random) }),
});
const own = (feature: Feature): Feature => ({ ...feature, needs: [...(feature.needs ?? []), "ownMember"] });

const settings: Features = {
  shortLog: setting((random) => ({ snapshotEntries: upTo(random, 512, 4), snapshotCatchUpEntries: upTo(random, 64) })),
  smallSegments: own(
    setting((random) => ({
      segmentBytesMax: upTo(random, 262_144, 4_096),
      catchUpBytesMax: upTo(random.fork("catchUpBytesMax"), 4_194_304, 32_768),
    })),
  ),
  commitInterval: flags((random) => [`--backend-batch-interval=${oneOf(random, [2, 20, 1_000, 10_000, 10_000])}ms`]),
  commitLimit: flags((random) => [`--backend-batch-limit=${upTo(random, 256, 2)}`]),
  compactionSteps: setting((random) => ({
    compactionEntriesPerTickMax: upTo(random, 512, 16),
    compactionPauseMs: upTo(random, 50),
  })),
  watchProgress: setting((random) => ({ watchProgressMs: upTo(random, 2_000, 100) })),
  initialHashOfOne: {
    generate: () => ({ memberConfig: (_random, _world, name) => ({ initialCorruptCheck: name === "n1" }) }),
  },
  leaseCheckpoints: {
    generate: (random) => ({
      config: { leaseCheckpointMs: upTo(random, 1_000, 100) },
      memberConfig: (_random, _world, name) => ({ leaseCheckpoints: mayCheckpoint(name) }),
    }),
  },
  freePages: flags(() => ["--backend-bbolt-freelist-type=array"]),
  leaseGates: own(flags(() => ["--feature-gates=FastLeaseKeepAlive=false,PriorityRequest=true"])),
  corruptionChecks: setting((random) => ({ corruptCheckMs: upTo(random, 2_000, 200) })),
  compactionHashes: setting((random) => ({ compactHashCheckMs: upTo(random, 2_000, 200) })),
  // Members of etcd that start together each wait a request timeout for every peer, longer than progress may take.
  initialHashes: own(setting(() => ({ initialCorruptCheck: true }))),
  versionChecks: setting(() => ({ versionCheckMs: 200 })),
  shortTokens: { ...setting((random) => ({ tokenTtlSeconds: upTo(random, 3, 2) })), isRare: true },
  largeLimits: {
    ...setting((random) => ({ requestBytesMax: upTo(random, 4e6, 2.2e6), txnOperationsMax: upTo(random, 512, 129) })),
    // Only exercises send such requests.
    needs: ["exercises"],
  },
  fewTxnOperations: { ...setting((random) => ({ txnOperationsMax: upTo(random, 64, 8) })), isRare: true },
  smallRequests: { ...setting((random) => ({ requestBytesMax: upTo(random, 1e6, 65_536) })), isRare: true },
  // The lease of a leader assumes that all members have the same election timeout.
  leaseReads: own({ ...setting(() => ({ leaseReads: true })), fits: ({ memberConfig }) => memberConfig === undefined }),
  // Such a member waits for others that a membership change may have stopped.
  distrustDisk: own({
    ...setting(() => ({ distrustDisk: true })),
    isRare: true,
    fits: ({ excludesFaults }) => excludesFaults !== true,
  }),
  promoteLearners: own(setting(() => ({ promoteLearners: true, learnersMax: 2 }))),
  defragmentAtStart: flags(() => [defragmentAtStart]),
  noTickAdvance: { ...flags(() => ["--initial-election-tick-advance=false"]), isRare: true },
  keepAlivePings: flags(() => ["--grpc-keepalive-interval=1s", "--grpc-keepalive-timeout=30s"]),
  extensiveMetrics: flags(() => ["--metrics=extensive", "--enable-pprof=true"]),
  verboseLog: own({
    ...flags(() => ["--log-level=debug", "--warning-apply-duration=1ms", "--warning-unary-request-duration=20ms"]),
    isRare: true,
  }),
};

const exercisesBeside: Features = Object.fromEntries(
  exerciseNames
    .filter((name) => exercises[name].beside !== "never")
    .map((name): [string, Feature] => [
      name,
      {
        needs: ["exercises"],
        fits: (main) => exercises[name].beside === "always" || hasUnrecordedWrites(main),
        generate: () => ({ exercises: [name] }),
      },
    ]),
);

export const featureKinds: FeatureKinds = {
  load: { features: loads, percents: [10, 25, 50], tunedPercents: [0, 0, 8, 15] },
  watch: { features: watcherKinds, percents: [15, 40], tunedPercents: [0, 15] },
  job: { features: jobs, percents: [0, 10, 25], tunedPercents: [0, 0, 10] },
  wait: { features: waits, percents: [25], tunedPercents: [12] },
  fault: {
    features: featuresOfClasses(singleClasses),
    percents: [0, 10, 40],
    tunedPercents: [0, 0, 0, 0, 0, 0, 0, 10],
  },
  schedule: { features: schedules, percents: [0, 40, 40], tunedPercents: [0, 40, 40] },
  setting: { features: settings, percents: [20, 40, 60], tunedPercents: [0, 15, 35] },
  exercise: { features: exercisesBeside, percents: [30, 60, 90], tunedPercents: [0, 20, 50] },
  sequence: { features: featuresOfClasses(sequenceClasses), percents: [0, 0, 15], tunedPercents: [0] },
};
