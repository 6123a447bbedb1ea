/*
 * Search topics that aim at no part of a server. They take what they do from the tables of options, jobs and faults.
 */

import { at } from "../../plan/faults/timeline.ts";
import { oneOf, withProbability } from "../../random-values.ts";
import { type FaultClass, inSuccession } from "../../search/generate/sequence.ts";
import { anyTarget } from "../../search/generate/swarm.ts";
import { anyRequests } from "../../search/generate/workload/any-request.ts";
import { anyCaller, sessionGroup } from "../../search/generate/workload/callers.ts";
import { closeCompactions } from "../../search/generate/workload/costly.ts";
import { usersAndRights } from "../../search/generate/workload/users.ts";
import { crowded, filtered, fromThePast, vanishing } from "../../search/generate/workload/watch-kinds.ts";
import { commonFaults } from "./applications.ts";
import { slowDisksThroughout } from "./load-faults.ts";
import { everydayLoad } from "./operations.ts";
import { type NamedTopic, times } from "./search-scenario.ts";

/** A wrong answer shows only while the members answer. */
const fewDisturbances = { schedule: [0, 0, 20], job: [0, 10], fault: [0, 10], sequence: [0] } as const;

export const everyOption: NamedTopic = {
  name: "every-option",
  why: "Each option of a request must work in each place that accepts it, for each kind of caller.",
  isOnlyCombined: true,
  hasAnyFaults: true,
  takes: fewDisturbances,
  share: 4,
  generate: (random) => ({
    voters: oneOf(random, [1, 3, 3]),
    load: {
      keys: oneOf(random, [3, 6, 10]),
      groups: [
        { clients: 3, callsPerSecond: 200, sources: [anyRequests(1, random)] },
        ...times(2, () => ({
          clients: 2,
          callsPerSecond: 10,
          sources: [anyRequests(1, random)],
          ...anyCaller(random),
        })),
        { clients: 1, callsPerSecond: 1, sources: [closeCompactions(1, { backMax: 30 })] },
      ],
      watchers: [filtered, crowded(fromThePast), crowded(vanishing)],
    },
    faults: commonFaults(random),
  }),
};

export const everyOptionOfUsers: NamedTopic = {
  name: "every-option-of-users",
  why: "Rights must apply to each option of a request, in each place that accepts it.",
  needs: ["users"],
  isOnlyCombined: true,
  hasAnyFaults: true,
  takes: fewDisturbances,
  share: 2,
  generate: (random, pace) => {
    const operationsPerSecond = Math.min(200, pace.callsMax / 8);
    const workload = usersAndRights({ operationsPerSecond, changeMs: oneOf(random, [100, 400]), hasAnyRequests: true });
    return {
      voters: oneOf(random, [1, 3]),
      load: { beside: { workload, user: "root" } },
      faults: commonFaults(random),
    };
  },
};

export const backgroundJobs: NamedTopic = {
  name: "background-jobs",
  why: "Any two background jobs of a member may overlap, and each may find what a crash has left of its last run.",
  isOnlyCombined: true,
  takes: { job: [35, 60], fault: [0], sequence: [0] },
  share: 6,
  generate: (random) => ({
    voters: oneOf(random, [1, 3, 3, 3, 3]),
    load: everydayLoad,
    faults: slowDisksThroughout,
    durationMs: 8_000,
  }),
};

export const everyCall: NamedTopic = {
  name: "every-call",
  why: "Each call must work for each kind of caller, and each part of the state must survive each closing step.",
  needs: ["exercises"],
  isOnlyCombined: true,
  isMostlyExercises: true,
  takes: { load: [0], watch: [0], job: [0], wait: [0], fault: [0], sequence: [0], schedule: [0], exercise: [0] },
  generate: (random, { isThorough }) => ({
    // No member can miss a change of a smaller cluster, or be removed from it.
    voters: isThorough ? 3 : oneOf(random, [1, 3, 3, 4]),
    config: {
      // Exercises wait for leases and restarts, so heartbeats would be much of their cost.
      tickMs: 60,
      strictReconfig: withProbability(random, 50),
      ...((isThorough || withProbability(random, 85)) && {
        snapshotEntries: oneOf(random, [5, 10]),
        snapshotCatchUpEntries: 2,
      }),
    },
    load: { keys: 3, groups: [{ clients: 2, callsPerSecond: 20, sources: [anyRequests(1, random)] }] },
    faults: () => [at(500).kill("leader"), at(600).restart("all")],
    durationMs: 1_500,
  }),
};

/** Takes one member out while it works on a write, for example by a disk that answers no call. */
const outages: FaultClass = {
  name: "outages",
  generate: ({ fromMs, untilMs }, context) => {
    const by = oneOf(context.random, ["kill", "terminate", "pause", "isolate", "clogLinks", "stallDisk", "stallDisk"]);
    const outage = { after: "logSyncStarted", by, target: anyTarget(context), forMs: untilMs - fromMs } as const;
    return [at(fromMs).interrupt(outage), at(untilMs).restart("all")];
  },
};

export const patientClients: NamedTopic = {
  name: "patient-clients",
  why: "A session that is kept alive must survive every fault of one member, also one that outlasts its lease.",
  isOnlyCombined: true,
  takes: { fault: [0, 0, 15], sequence: [0], wait: [100], load: [0, 10], job: [0] },
  share: 4,
  generate: (random, pace) => {
    // On a simulated etcd, most outages outlast a lease. In the other worlds, they need a long wait for that.
    const longestMs = Math.max(1_000, pace.waitsMsMax >> 3);
    return {
      voters: oneOf(random, [3, 3, 3, 5]),
      config: longestMs > 1_000 ? { tickMs: 60 } : {},
      load: {
        keys: 3,
        groups: [sessionGroup(random), { clients: 2, callsPerSecond: 6, sources: [anyRequests(1, random)] }],
      },
      faults: inSuccession([outages], {
        quietMs: { min: longestMs >> 2, max: longestMs >> 1 },
        lengthMs: { min: longestMs >> 1, max: longestMs },
      }),
      durationMs: 4 * longestMs,
    };
  },
};
