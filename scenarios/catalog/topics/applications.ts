/*
 * Search topics with the traffic of applications, under faults of every common kind.
 */

import type { Random } from "../../../core/index.ts";
import { exerciseNames, exercises } from "../../plan/exercises.ts";
import { oneOf, someOf, withProbability } from "../../random-values.ts";
import { inSuccession } from "../../search/generate/sequence.ts";
import { badLinks, clogs, defragments, isolation, oneWayCuts, pauses, transfers } from "../../search/generate/swarm.ts";
import { closeCompactions, pastTxns } from "../../search/generate/workload/costly.ts";
import { kubernetesCache, kubernetesEvents, kubernetesObjects } from "../../search/generate/workload/kubernetes.ts";
import { locks } from "../../search/generate/workload/lock.ts";
import { standardSources } from "../../search/generate/workload/mix.ts";
import { comparisons, readOnlyTxns } from "../../search/generate/workload/txn.ts";
import { usersAndRights } from "../../search/generate/workload/users.ts";
import { fromThePast } from "../../search/generate/workload/watch-kinds.ts";
import { absences, crashes, shutdowns, undisturbed } from "./load-faults.ts";
import { flood, floodTimes, smallLog } from "./replication.ts";
import { checksWithoutOrder, type NamedTopic } from "./search-scenario.ts";

/** Crashes, and about half of the other classes. */
export function commonFaults(random: Random) {
  const others = [isolation, oneWayCuts, badLinks, clogs, pauses, transfers, defragments, shutdowns];
  return inSuccession([crashes({ powerLoss: withProbability(random, 50) }), ...someOf(random, others, 4)], {
    quietMs: { min: 200, max: 700 },
    lengthMs: { min: 50, max: 1_000 },
  });
}

export const kubernetesTraffic: NamedTopic = {
  name: "kubernetes-traffic",
  why: "The transactions, lists and watches of a Kubernetes API server must stay consistent under faults.",
  generate: (random) => ({
    voters: oneOf(random, [1, 3, 3]),
    config: { watchProgressMs: 500 },
    load: {
      keys: oneOf(random, [5, 30]),
      groups: [
        { clients: 8, callsPerSecond: 500, sources: [kubernetesObjects(19), kubernetesEvents(1)] },
        { clients: 1, callsPerSecond: 2, sources: [closeCompactions(1, { backMax: 100 })] },
      ],
      watchers: [kubernetesCache, kubernetesCache, fromThePast],
    },
    faults: commonFaults(random),
  }),
};

export const usersAndSnapshots: NamedTopic = {
  name: "users-and-snapshots",
  why: "A member that learns of changed rights from a snapshot must apply them like the other members.",
  needs: ["users"],
  share: 2,
  generate: (random, pace) => ({
    voters: 3,
    config: { ...smallLog, snapshotEntries: 500 },
    load: {
      keys: 10,
      groups: [flood],
      beside: {
        workload: usersAndRights({
          operationsPerSecond: Math.min(300, pace.callsMax / 10),
          changeMs: oneOf(random, [300, 800]),
          // A server that checks transactions wrongly would otherwise fail every run before its first snapshot.
          hasTxns: withProbability(random, 30),
        }),
        user: "root",
      },
    },
    faults: inSuccession([absences(undisturbed)], { ...floodTimes, quietMs: { min: 1_000, max: 1_400 } }),
    durationMs: 9_000,
  }),
};

export const everyOperation: NamedTopic = {
  name: "every-operation",
  why: "Transactions of every form, leases and locks must stay consistent under faults.",
  generate: (random) => {
    const rare = [locks({ weight: 4, ttlSeconds: 2 }), comparisons(6), readOnlyTxns(5)];
    const past = withProbability(random, 50) ? [pastTxns(5)] : [];
    return {
      voters: oneOf(random, [1, 3, 3, 3, 5]),
      load: {
        keys: oneOf(random, [3, 10]),
        groups: [
          { clients: 6, callsPerSecond: 300, sources: [...standardSources, ...rare, ...past] },
          { clients: 3, callsPerSecond: 60, sources: standardSources, stays: true },
          { clients: 1, callsPerSecond: 2, sources: [closeCompactions(1, { backMax: 20 })] },
        ],
        watchers: [fromThePast],
      },
      faults: commonFaults(random),
    };
  },
};

/** The server writes keys that the history lacks, so most checks do not apply. The drill checks the turns. */
export const lockServices: NamedTopic = {
  name: "lock-services",
  why: "The server's Lock and Election services must never grant two clients their turn at once.",
  needs: ["contenders"],
  alone: { worldsWhy: "the simulated cluster has no Lock or Election service", checks: checksWithoutOrder },
  generate: (random) => ({
    contenders: { service: oneOf(random, ["lock", "election"]), clients: 6 },
    voters: oneOf(random, [1, 3, 3]),
    load: { keys: 1, isWatched: false },
    faults: commonFaults(random),
    durationMs: 6_000,
  }),
};

export const otherInterfaces: NamedTopic = {
  name: "other-interfaces",
  why: "Locks, elections, API v2 and unusual writes must keep their promises under faults.",
  needs: ["exercises"],
  isOnlyCombined: true,
  hasAnyFaults: true,
  share: 6,
  thoroughShare: 4,
  generate: (random) => ({
    voters: oneOf(random, [1, 3, 3]),
    // Only the simulator reports automatic compactions, so they suit only runs whose order is not checked.
    config: withProbability(random, 40) ? { autoCompactionPeriodMs: oneOf(random, [1_000, 3_000]) } : {},
    // A quiet cluster: a rare kind of write is then often the only one that a member has not committed yet.
    load: { isWatched: false },
    exercises: [
      "keys",
      ...exerciseNames.filter((name) => exercises[name].beside !== "never" && withProbability(random, 60)),
    ],
    faults: commonFaults(random),
    durationMs: 6_000,
  }),
};
