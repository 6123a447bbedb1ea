/*
 * The three drills of `faultline all`: scenarios of the catalog, shortened to one fault each, so that `npm start` ends
 * within 30 s. Their load leaves the members idle processor time on two cores, and the cluster serves before the fault.
 */

import { at } from "../../plan/faults/timeline.ts";
import type { Scenario } from "../../plan/scenario.ts";
import { type FaultClass, inSuccession } from "../../search/generate/sequence.ts";
import { closeCompactions, largePuts } from "../../search/generate/workload/costly.ts";
import { grouped } from "../../search/generate/workload/groups.ts";
import { standardSources } from "../../search/generate/workload/mix.ts";
import { fromTheCompaction, fromThePast, slowReader } from "../../search/generate/workload/watch-kinds.ts";
import leaderKilled from "../crash/leader-killed.ts";
import staleSnapshotRestored from "../disk/stale-snapshot-restored.ts";
import leaderCutOff from "../network/leader-cut-off.ts";

const short = {
  workload: grouped({
    keys: 10,
    groups: [
      { clients: 6, callsPerSecond: 120, sources: standardSources },
      {
        clients: 1,
        callsPerSecond: 3,
        sources: [largePuts(2, { min: 2_048, max: 20_000 }), closeCompactions(1, { backMax: 20 })],
      },
    ],
    watchers: [fromThePast, fromTheCompaction, slowReader],
  }),
  durationMs: { sim: 3_400, real: 3_400 },
  settleMs: 500,
  // The next fault waits until a restarted member serves, because the cluster would otherwise lose its quorum.
  awaitsRestarts: true,
  variant: () => ({ awaitsFaults: true }),
} satisfies Partial<Scenario>;

const cluster: Scenario["cluster"] = {
  voters: 3,
  swarm: false,
  config: { tickMs: 50, snapshotEntries: 100, snapshotCatchUpEntries: 20 },
};

/** The fault lasts longer than the other members need for an election. A second one would begin after the end. */
const once = (generate: FaultClass["generate"]): Partial<Scenario> => ({
  cluster,
  faults: inSuccession([{ name: "leader", generate }], {
    quietMs: { min: 1_200, max: 1_300 },
    lengthMs: { min: 1_600, max: 1_900 },
  }),
});

export const tourScenarios: readonly Scenario[] = [
  {
    ...leaderKilled,
    ...short,
    ...once(({ fromMs, untilMs }) => [at(fromMs).kill("leader"), at(untilMs).restart("all")]),
  },
  {
    ...leaderCutOff,
    ...short,
    ...once(({ fromMs, untilMs }) => [at(fromMs).isolate("leader"), at(untilMs).healNetwork()]),
  },
  {
    ...staleSnapshotRestored,
    ...short,
    // A real member has no flags for the limits of appends that the simulated scenario sets.
    cluster,
    faults: ({ members, random }) => [
      at(700).copyDisk(members[random.below(members.length)] ?? "", "early"),
      at(2_300).restoreDisk("early"),
      at(2_600).restart("all"),
    ],
  },
];
