/*
 * Crashes the current leader repeatedly and restarts it.
 */

import { at } from "../../plan/faults/timeline.ts";
import { inMostSeeds } from "../../plan/scenario.ts";
import { withProbability } from "../../random-values.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";
import { episodes } from "../../search/generate/sequence.ts";

export default scenario({
  name: "leader-killed",
  why: "A write that was acknowledged survives a crash of the leader that acknowledged it.",
  reaches: ["raft/leader-inherited-uncommitted-entries"],
  meets: ["leaderChanged", "memberRestarted"],
  killsSuffice: true,
  faults: (context) =>
    episodes(context.random.fork("kills"), context, { quietMs: 5_000, lengthMs: 2_500 }).flatMap(
      ({ fromMs, untilMs }, number) => {
        const powerLoss = withProbability(context.random.fork(`power/${number}`), 50);
        const death = powerLoss ? at(fromMs).powerLoss("leader") : at(fromMs).kill("leader");
        return [death, at(untilMs).restart("all")];
      },
    ),
  durationMs: { sim: 55_000, real: 20_000 },
  shortRun: inMostSeeds(8_000),
});
