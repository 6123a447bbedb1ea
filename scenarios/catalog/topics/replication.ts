/*
 * Search topics for the traffic between members: snapshots, reads at a deposed leader, and the largest messages.
 */
import { defaultMemberConfig } from "../../../core/index.ts";
import { at } from "../../plan/faults/timeline.ts";
import { oneOf, withProbability } from "../../random-values.ts";
import { fadingLeaders, oneWayDelays } from "../../search/generate/host-faults.ts";
import { inSuccession } from "../../search/generate/sequence.ts";
import { transfers } from "../../search/generate/swarm.ts";
import { closeCompactions, largePuts } from "../../search/generate/workload/costly.ts";
import type { ClientGroup } from "../../search/generate/workload/groups.ts";
import { lastingLeases } from "../../search/generate/workload/lease.ts";
import { deletes, gets, puts, serializableGets } from "../../search/generate/workload/register.ts";
import { fromTheFarFuture } from "../../search/generate/workload/watch-kinds.ts";
import {
  absences,
  crashWhileCatchingUp,
  defragmentsWhileCatchingUp,
  faultsInTransfer,
  lateLeaders,
  longDelays,
  relapses,
  slowStepWhileCatchingUp,
  slowWhileCatchingUp,
  undisturbed,
} from "./load-faults.ts";
import { stalledFollowers } from "./resource-faults.ts";
import { type NamedTopic, times, valueBytes } from "./search-scenario.ts";

/**
 * Releases before 3.5.13 always keep 5,000 entries for a slow follower, so only this many writes cause a snapshot. Most
 * of the deletes find no key: they fill the log without costing the watchers anything.
 */
export const flood: ClientGroup = { clients: 200, callsPerSecond: 4_000, sources: [puts(1), deletes(9)] };
export const floodTimes = { quietMs: { min: 500, max: 900 }, lengthMs: { min: 2_500, max: 7_000 } } as const;
export const smallLog = { snapshotEntries: 50, snapshotCatchUpEntries: 10 } as const;

export const snapshotsUnderFlood: NamedTopic = {
  name: "snapshots-under-flood",
  why: "A follower that falls behind the highest rate of writes must catch up without disturbing its watches.",
  generate: (random) => ({
    voters: 3,
    config: { ...smallLog, snapshotEntries: 500 },
    load: { keys: 10, groups: [flood], watchers: times(3, () => fromTheFarFuture) },
    faults: inSuccession([absences(oneOf(random, [undisturbed, undisturbed, defragmentsWhileCatchingUp]))], floodTimes),
  }),
};

export const manySnapshots: NamedTopic = {
  name: "many-snapshots",
  why: "Snapshots that follow each other, or meet a defragmentation or a crash, must leave the member intact.",
  generate: (random, pace) => {
    const bytesMax = valueBytes(random, pace, [50_000, 500_000, 500_000]);
    return {
      voters: 3,
      config: { snapshotEntries: oneOf(random, [5, 20, 20]), snapshotCatchUpEntries: oneOf(random, [1, 10, 10]) },
      load: {
        keys: 20,
        groups: [
          {
            clients: 6,
            callsPerSecond: 300,
            sources: [puts(6), deletes(1), gets(2), serializableGets(2), lastingLeases(2)],
          },
          { clients: 1, callsPerSecond: 5, sources: [largePuts(4, { min: 1, max: bytesMax })] },
        ],
        watchers: times(3, () => fromTheFarFuture),
      },
      faults: inSuccession(
        [
          absences(undisturbed),
          absences(crashWhileCatchingUp),
          absences(defragmentsWhileCatchingUp),
          absences(defragmentsWhileCatchingUp),
          absences(slowWhileCatchingUp),
        ],
        {
          quietMs: { min: 100, max: 400 },
          lengthMs: { min: 150, max: 500 },
        },
      ),
    };
  },
};

export const snapshotsInARow: NamedTopic = {
  name: "snapshots-in-a-row",
  why: "A member that falls behind again while it installs a snapshot must still catch up.",
  // Real processes take too long for each step, and the simulator of the core has a topic of its own.
  needs: ["goroutines"],
  isOnlyCombined: true,
  share: 4,
  generate: () => ({
    voters: 3,
    config: { tickMs: 30, snapshotEntries: 4, snapshotCatchUpEntries: 4 },
    load: {
      keys: 5,
      groups: [{ clients: 6, callsPerSecond: 50, sources: [puts(6), deletes(1), lastingLeases(1)], timeoutMs: 200 }],
    },
    faults: inSuccession(
      [
        relapses(undisturbed),
        relapses(defragmentsWhileCatchingUp),
        relapses(slowStepWhileCatchingUp),
        relapses(slowStepWhileCatchingUp),
      ],
      { quietMs: { min: 600, max: 900 }, lengthMs: { min: 350, max: 550 } },
    ),
    durationMs: 6_500,
  }),
};

export const longSnapshots: NamedTopic = {
  name: "long-snapshots",
  why: "A snapshot that is on its way for a second must survive whatever happens to its sender and its receiver.",
  generate: (random, pace) => ({
    voters: 3,
    config: { tickMs: 50, snapshotEntries: 20, snapshotCatchUpEntries: oneOf(random, [1, 10]) },
    load: {
      keys: 20,
      groups: [
        { clients: 4, callsPerSecond: 200, sources: [puts(6), deletes(1), gets(1), lastingLeases(1)] },
        {
          clients: 2,
          callsPerSecond: 10,
          sources: [
            largePuts(1, pace.valueBytesMax < 700_000 ? { min: 1, max: 4_000 } : { min: 200_000, max: 700_000 }),
          ],
        },
      ],
      isWatched: false,
    },
    faults: inSuccession([absences(faultsInTransfer)], {
      quietMs: { min: 700, max: 1_100 },
      lengthMs: { min: 300, max: 500 },
    }),
    durationMs: 7_500,
  }),
};

export const lateMessages: NamedTopic = {
  name: "late-messages",
  why: "A deposed leader must not answer a read, whatever old messages reach it.",
  generate: (random) => ({
    voters: 3,
    config: { tickMs: 50, electionTicks: oneOf(random, [10, 16]) },
    // With a longer timeout, a leader without a quorum still leads when the others have elected a new one.
    memberConfig: (own, _world, name) => (name === "n1" && withProbability(own, 80) ? { electionTicks: 100 } : {}),
    load: {
      keys: 2,
      groups: [
        { clients: 6, callsPerSecond: 60, sources: [puts(1)], stays: true },
        // A member requests one read index at a time, so only rare reads start new requests during a fault.
        { clients: 6, callsPerSecond: oneOf(random, [2, 2, 3, 200]), sources: [gets(1)], stays: true },
      ],
    },
    faults: inSuccession([lateLeaders, lateLeaders, lateLeaders, longDelays], {
      quietMs: { min: 200, max: 400 },
      lengthMs: { min: 3_000, max: 4_200 },
    }),
    durationMs: 12_500,
  }),
};

export const slowOneWay: NamedTopic = {
  name: "slow-one-way",
  why: "A leader that hears only old messages must not answer a read that follows a write of its successor.",
  needs: ["oneWayDelay"],
  isOnlyCombined: true,
  share: 3,
  generate: () => ({
    voters: 3,
    config: { tickMs: 20 },
    load: {
      keys: 1,
      groups: [
        { clients: 3, callsPerSecond: 30, sources: [puts(1)], stays: true, timeoutMs: 100 },
        { clients: 3, callsPerSecond: 30, sources: [gets(1)], stays: true, followsWrites: true },
      ],
    },
    faults: inSuccession([fadingLeaders, fadingLeaders, fadingLeaders, oneWayDelays], {
      quietMs: { min: 300, max: 900 },
      lengthMs: { min: 600, max: 1_800 },
    }),
    durationMs: 14_000,
  }),
};

export const stalledPeers: NamedTopic = {
  name: "stalled-peers",
  why: "A follower whose connections were full must catch up as soon as it reads again.",
  generate: (random, pace) => ({
    voters: 3,
    config: { tickMs: 50 },
    load: {
      keys: 4,
      groups: [
        {
          clients: 4,
          callsPerSecond: 20,
          sources: [largePuts(1, { min: 1, max: valueBytes(random, pace, [800_000, 1_400_000], 20_000) })],
        },
        { clients: 1, callsPerSecond: 1, sources: [closeCompactions(1, { backMax: 10 })] },
      ],
      isWatched: false,
    },
    faults: (context) => [
      at(0).transferLeader(context.members[0] ?? "follower"),
      ...inSuccession([stalledFollowers], { quietMs: { min: 200, max: 400 }, lengthMs: { min: 1_000, max: 2_000 } })(
        context,
      ),
    ],
    // The link to the other follower carries tens of megabytes in this time.
    durationMs: 9_000,
  }),
};

export const largestRequests: NamedTopic = {
  name: "largest-requests",
  why: "Bursts, and values up to the request limit, must break no connection between members.",
  generate: (random, pace) => {
    const bytesMax = Math.min(pace.valueBytesMax, defaultMemberConfig.requestBytesMax);
    const nearLimit = { min: bytesMax - 200, max: bytesMax };
    return {
      voters: 3,
      // Calm runs need timeouts that a large message does not exceed.
      config: { tickMs: 50 },
      load: {
        keys: 4,
        groups: [
          {
            clients: 3,
            callsPerSecond: 6,
            sources: [largePuts(3, { min: 1, max: bytesMax }), largePuts(1, nearLimit)],
          },
          { clients: 32, callsPerSecond: 800, burstEveryMs: 1_000, sources: [puts(1)] },
          { clients: 1, callsPerSecond: 1, sources: [closeCompactions(1, { backMax: 100 })] },
        ],
      },
      // Only a run without faults shows connections that break by themselves.
      faults: withProbability(random, 50)
        ? () => []
        : inSuccession([absences(undisturbed), transfers], {
            quietMs: { min: 400, max: 900 },
            lengthMs: { min: 200, max: 900 },
          }),
      durationMs: 6_000,
    };
  },
};
