/*
 * Two learners join and are promoted automatically when they have caught up, while the initial members fail one after
 * another.
 */

import { at } from "../../plan/faults/timeline.ts";
import { inMostSeeds } from "../../plan/scenario.ts";
import { between, withProbability } from "../../random-values.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";
import { catchingUp } from "./catching-up.ts";

export default scenario({
  name: "learners-grow-up",
  why: "A learner that is promoted automatically counts in no majority before it has caught up, and in every majority after it.",
  reaches: ["membership/learner-promoted-by-leader"],
  ownMembersWhy: "etcd never promotes learners automatically",
  cluster: { voters: [3, 1], spares: 2, config: { ...catchingUp, promoteLearners: true, learnersMax: 2 } },
  faults: ({ random, members, spares, safetyMs }) => {
    const addedMs = Math.floor(safetyMs / 8);
    const troubles = [0, 1, 2, 3].flatMap((number) => {
      const own = random.fork(`trouble/${number}`);
      const fromMs = addedMs + number * 9_000 + between(own, { min: 0, max: 5_000 });
      const victim = withProbability(own, 50) ? "leader" : (members[own.below(members.length)] ?? "leader");
      const begin = withProbability(own, 50) ? at(fromMs).powerLoss(victim) : at(fromMs).isolate(victim);
      return [begin, at(fromMs + 2_500).healNetwork(), at(fromMs + 2_500).restart("all")];
    });
    return [...spares.map((name, position) => at(addedMs + position * 6_000).addLearner(name)), ...troubles];
  },
  healAllAtOnce: true,
  durationMs: { sim: 55_000, real: 40_000 },
  shortRun: inMostSeeds(18_000),
});
