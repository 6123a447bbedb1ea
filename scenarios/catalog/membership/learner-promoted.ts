/*
 * A learner joins, catches up under faults, and becomes a voter that is needed soon after.
 */

import { at } from "../../plan/faults/timeline.ts";
import { inMostSeeds } from "../../plan/scenario.ts";
import { between, withProbability } from "../../random-values.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";
import { catchingUp } from "./catching-up.ts";

export default scenario({
  name: "learner-promoted",
  why: "A learner counts in no majority before its promotion, and in every majority after it.",
  reaches: ["membership/learner-promoted"],
  cluster: { voters: [3, 2, 1], spares: 1, config: catchingUp },
  killsSuffice: true,
  faults: ({ random, spares, safetyMs }) => {
    // The cluster refuses an addition until its members have been connected for 5 s.
    const addedMs = Math.max(5_000, Math.floor(safetyMs / 8)) + between(random.fork("added"), { min: 0, max: 3_000 });
    const promotedMs = addedMs + between(random.fork("promoted"), { min: 0, max: 12_000 });
    const troubles = [0, 1, 2].flatMap((number) => {
      const own = random.fork(`trouble/${number}`);
      const fromMs = addedMs + number * 7_000 + between(own, { min: 0, max: 4_000 });
      const begin = withProbability(own, 50) ? at(fromMs).powerLoss("leader") : at(fromMs).isolate("follower");
      return [begin, at(fromMs + 2_500).healNetwork(), at(fromMs + 2_500).restart("all")];
    });
    return [
      ...spares.flatMap((name) => [at(addedMs).addLearner(name), at(promotedMs).promoteMember(name)]),
      ...troubles,
    ];
  },
  healAllAtOnce: true,
  durationMs: { sim: 55_000, real: 40_000 },
  shortRun: inMostSeeds(24_000),
});
