/*
 * The main topics of the search.
 */
import { everyOperation, kubernetesTraffic, lockServices, otherInterfaces, usersAndSnapshots } from "./applications.ts";
import {
  crashesAtEvents,
  crashesAtFileSteps,
  crashesInApply,
  crashesInCompaction,
  crashesInDefragment,
  crashesInLongCompaction,
  crashesInSync,
} from "./crashes.ts";
import { backgroundJobs, everyCall, everyOption, everyOptionOfUsers, patientClients } from "./general.ts";
import {
  anyFaults,
  changingMembers,
  failingDisks,
  fullDisks,
  gracefulStops,
  leavingMembers,
  lostDisks,
} from "./operations.ts";
import {
  largestRequests,
  lateMessages,
  longSnapshots,
  manySnapshots,
  slowOneWay,
  snapshotsInARow,
  snapshotsUnderFlood,
  stalledPeers,
} from "./replication.ts";
import type { NamedTopic } from "./search-scenario.ts";
import { lastingStreams, longResponses, slowWatchers, watchEdges } from "./watches.ts";

export const searchTopics: readonly [NamedTopic, ...NamedTopic[]] = [
  everyOperation,
  watchEdges,
  crashesInCompaction,
  manySnapshots,
  crashesInSync,
  longResponses,
  crashesAtFileSteps,
  slowWatchers,
  gracefulStops,
  crashesInApply,
  snapshotsUnderFlood,
  crashesInDefragment,
  changingMembers,
  lastingStreams,
  stalledPeers,
  longSnapshots,
  crashesInLongCompaction,
  failingDisks,
  crashesAtEvents,
  lateMessages,
  kubernetesTraffic,
  largestRequests,
  usersAndSnapshots,
];

/** The scenario heavy-load selects from `searchTopics` by position, so a new topic goes here. */
export const mainTopics: readonly [NamedTopic, ...NamedTopic[]] = [
  ...searchTopics,
  lockServices,
  otherInterfaces,
  anyFaults,
  leavingMembers,
  lostDisks,
  fullDisks,
  slowOneWay,
  snapshotsInARow,
  everyOption,
  everyOptionOfUsers,
  backgroundJobs,
  patientClients,
  everyCall,
];
