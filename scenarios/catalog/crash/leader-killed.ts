/*
 * Crashes the current leader repeatedly and restarts it.
 */

import { episodes } from "../../generate/sequence.ts";
import { standardWorkload } from "../../generate/workload/mix.ts";
import { standardChecks } from "../../plan/checks.ts";
import { inMostSeeds, scenario } from "../../plan/scenario.ts";
import { at } from "../../plan/timeline.ts";
import { withProbability } from "../../random-values.ts";

export default scenario({
  name: "leader-killed",
  why: "A write that was acknowledged survives a crash of the leader that acknowledged it.",
  reaches: ["raft/leader-inherited-uncommitted-entries"],
  meets: ["leaderChanged", "memberRestarted"],
  worlds: ["sim", "real"],
  cluster: { voters: 3 },
  workload: standardWorkload(),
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
  checks: standardChecks,
});
