/*
 * Pauses the leader for longer than an election takes. When it continues, it still believes that it leads.
 */

import { episodes } from "../../generate/sequence.ts";
import { standardWorkload } from "../../generate/workload/mix.ts";
import { standardChecks } from "../../plan/checks.ts";
import { inMostSeeds, scenario } from "../../plan/scenario.ts";
import { at } from "../../plan/timeline.ts";

export default scenario({
  name: "paused-leader",
  why: "A leader that continues after a long pause does not answer with data from before its successor took over.",
  reaches: ["raft/leader-resumed", "read/aborted-at-leader"],
  meets: ["pauseTookEffect", "leaderChanged"],
  worlds: ["sim", "real"],
  cluster: { voters: 3 },
  workload: standardWorkload(),
  faults: (context) =>
    episodes(context.random.fork("pauses"), context, { quietMs: 4_000, lengthMs: 3_500 }).flatMap(
      ({ fromMs, untilMs }) => [at(fromMs).pause("leader"), at(untilMs).resume("all")],
    ),
  durationMs: { sim: 55_000, real: 20_000 },
  shortRun: inMostSeeds(8_000),
  checks: standardChecks,
});
