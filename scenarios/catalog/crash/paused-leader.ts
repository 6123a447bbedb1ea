/*
 * Pauses the leader for longer than an election takes. When it continues, it still believes that it leads.
 */

import { at } from "../../plan/faults/timeline.ts";
import { inMostSeeds } from "../../plan/scenario.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";
import { episodes } from "../../search/generate/sequence.ts";

export default scenario({
  name: "paused-leader",
  why: "A leader that continues after a long pause does not answer with data from before its successor took over.",
  reaches: ["raft/leader-resumed", "read/aborted-at-leader"],
  meets: ["pauseTookEffect", "leaderChanged"],
  faults: (context) =>
    episodes(context.random.fork("pauses"), context, { quietMs: 4_000, lengthMs: 3_500 }).flatMap(
      ({ fromMs, untilMs }) => [at(fromMs).pause("leader"), at(untilMs).resume("all")],
    ),
  durationMs: { sim: 55_000, real: 20_000 },
  shortRun: inMostSeeds(8_000),
});
