/*
 * The scenarios that `faultline drill --search-s` runs in turn.
 */
import type { Scenario } from "../../plan/scenario.ts";
import { everyOperation, kubernetesTraffic, lockServices, usersAndSnapshots } from "./applications.ts";
import {
  crashesAtEvents,
  crashesInApply,
  crashesInCompaction,
  crashesInDefragment,
  crashesInLongCompaction,
  crashesInSync,
} from "./crashes.ts";
import { largestRequests, lateMessages, manySnapshots, snapshotsUnderFlood } from "./replication.ts";
import { type SearchTopic, searchScenario } from "./search-scenario.ts";
import { slowWatchers, watchEdges } from "./watches.ts";

export const searchTopics: readonly [SearchTopic, ...SearchTopic[]] = [
  everyOperation,
  watchEdges,
  crashesInCompaction,
  manySnapshots,
  crashesInSync,
  slowWatchers,
  crashesInApply,
  snapshotsUnderFlood,
  crashesInDefragment,
  crashesInLongCompaction,
  crashesAtEvents,
  lateMessages,
  kubernetesTraffic,
  largestRequests,
  usersAndSnapshots,
];

export const searchScenarios: readonly Scenario[] = [...searchTopics.map(searchScenario), lockServices];
