/*
 * Isolates the leader from the other members while clients still reach it. It must not acknowledge a write, nor answer
 * a read with data that the majority has since changed.
 */

import { at } from "../../plan/faults/timeline.ts";
import { inMostSeeds } from "../../plan/scenario.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";
import { episodes } from "../../search/generate/sequence.ts";

export default scenario({
  name: "leader-cut-off",
  why: "A leader in a minority acknowledges no write and serves no stale read.",
  reaches: ["raft/leader-deposed-with-uncommitted-entries", "raft/conflicting-tail-replaced", "read/aborted-at-leader"],
  meets: ["leaderChanged"],
  faults: (context) =>
    episodes(context.random.fork("cuts"), context, { quietMs: 4_000, lengthMs: 4_000 }).flatMap(
      ({ fromMs, untilMs }) => [at(fromMs).isolate("leader"), at(untilMs).healNetwork()],
    ),
  durationMs: { sim: 55_000, real: 20_000 },
  shortRun: inMostSeeds(8_000),
});
