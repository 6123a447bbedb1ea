/*
 * The three drills of `faultline all`: scenarios of the catalog, shortened, with more load and a fault every two seconds.
 */
import { type FaultClass, inSuccession } from "../../generate/sequence.ts";
import { closeCompactions, largePuts } from "../../generate/workload/costly.ts";
import { grouped } from "../../generate/workload/groups.ts";
import { standardSources } from "../../generate/workload/mix.ts";
import { fromTheCompaction, fromThePast, slowReader } from "../../generate/workload/watch-kinds.ts";
import type { Scenario } from "../../plan/scenario.ts";
import { at } from "../../plan/timeline.ts";
import leaderKilled from "../crash/leader-killed.ts";
import staleSnapshotRestored from "../disk/stale-snapshot-restored.ts";
import leaderCutOff from "../network/leader-cut-off.ts";

const dense = {
  workload: grouped({
    keys: 10,
    groups: [
      { clients: 9, callsPerSecond: 400, sources: standardSources },
      {
        clients: 1,
        callsPerSecond: 6,
        sources: [largePuts(2, { min: 2_048, max: 20_000 }), closeCompactions(1, { backMax: 20 })],
      },
    ],
    watchers: [fromThePast, fromTheCompaction, slowReader],
  }),
  durationMs: { sim: 10_000, real: 10_000 },
  settleMs: 500,
} satisfies Partial<Scenario>;

const cluster: Scenario["cluster"] = {
  voters: 3,
  swarm: false,
  config: { tickMs: 50, snapshotEntries: 100, snapshotCatchUpEntries: 20 },
};

/** Each fault lasts longer than the other members need for an election. */
const repeating = (generate: FaultClass["generate"]): Partial<Scenario> => ({
  cluster,
  faults: inSuccession([{ name: "leader", generate }], {
    quietMs: { min: 700, max: 1_000 },
    lengthMs: { min: 1_100, max: 1_400 },
  }),
});

export const tourScenarios: readonly Scenario[] = [
  {
    ...leaderKilled,
    ...dense,
    ...repeating(({ fromMs, untilMs }) => [at(fromMs).kill("leader"), at(untilMs).restart("all")]),
  },
  {
    ...leaderCutOff,
    ...dense,
    ...repeating(({ fromMs, untilMs }) => [at(fromMs).isolate("leader"), at(untilMs).healNetwork()]),
  },
  // A real member has no flags for the limits of appends that the simulated scenario sets.
  { ...staleSnapshotRestored, ...dense, cluster },
];
