/*
 * The scenarios that `faultline drill --search-s` runs in turn.
 */
import type { Scenario } from "../../plan/scenario.ts";
import { everyOperation, kubernetesTraffic, lockServices, usersAndSnapshots } from "./applications.ts";
import {
  crashesAtEvents,
  crashesAtFileSteps,
  crashesInApply,
  crashesInCompaction,
  crashesInDefragment,
  crashesInLongCompaction,
  crashesInSync,
} from "./crashes.ts";
import { changingMembers, failingDisks, gracefulStops } from "./operations.ts";
import {
  largestRequests,
  lateMessages,
  longSnapshots,
  manySnapshots,
  snapshotsUnderFlood,
  stalledPeers,
} from "./replication.ts";
import { type SearchTopic, searchScenario } from "./search-scenario.ts";
import { lastingStreams, longResponses, slowWatchers, watchEdges } from "./watches.ts";

export const searchTopics: readonly [SearchTopic, ...SearchTopic[]] = [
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

export const searchScenarios: readonly Scenario[] = [...searchTopics.map(searchScenario), lockServices];
