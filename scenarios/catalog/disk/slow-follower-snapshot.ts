/*
 * Keeps a follower away until the entries it lacks are compacted from every log. It must receive a snapshot while
 * writes and watches continue. The log sizes are small, so that a few seconds suffice.
 */

import { at } from "../../plan/faults/timeline.ts";
import { inMostSeeds } from "../../plan/scenario.ts";
import { oneOf } from "../../random-values.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";
import { episodes } from "../../search/generate/sequence.ts";

export default scenario({
  name: "slow-follower-snapshot",
  why: "A member that caught up by a snapshot stores, serves and streams exactly what the others do.",
  reaches: ["snapshot/installed", "watch/behind-after-snapshot"],
  meets: ["snapshotInstalled"],
  cluster: {
    voters: 3,
    config: { snapshotEntries: 50, snapshotCatchUpEntries: 10, snapshotChunkBytes: 16_384 },
  },
  killsSuffice: true,
  faults: (context) =>
    episodes(context.random.fork("absences"), context, { quietMs: 4_000, lengthMs: 6_000 }).flatMap(
      ({ fromMs, untilMs }, number) => {
        const random = context.random.fork(`absence/${number}`);
        const name = oneOf(random, ["follower", "follower", "leader"]);
        return oneOf(random, [
          [at(fromMs).isolate(name), at(untilMs).healNetwork()],
          [at(fromMs).kill(name), at(untilMs).restart("all")],
          [at(fromMs).powerLoss(name), at(untilMs).restart("all")],
          [at(fromMs).pause(name), at(untilMs).resume("all")],
        ]);
      },
    ),
  durationMs: { sim: 55_000, real: 24_000 },
  shortRun: inMostSeeds(9_000),
});
