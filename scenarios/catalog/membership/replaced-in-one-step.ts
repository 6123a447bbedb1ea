/*
 * Replaces members in one step by joint consensus: some are added, removed, promoted or demoted, the leader among them.
 * At that moment the cluster is partitioned, or the leader crashes before it leaves the joint configuration.
 */

import { at } from "../../plan/faults/timeline.ts";
import { inMostSeeds } from "../../plan/scenario.ts";
import { between, oneOf, withProbability } from "../../random-values.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";
import { catchingUp } from "./catching-up.ts";

export default scenario({
  name: "replaced-in-one-step",
  why: "While members are replaced in one step, every decision needs both the old and the new majority.",
  reaches: ["membership/joint-configuration-left", "membership/leader-removed"],
  cluster: { voters: [3, 4], spares: 3, config: { ...catchingUp, learnersMax: 3 } },
  faults: ({ random, members, spares, safetyMs }) => {
    const [first = "n1", second = "n2"] = members;
    const [early = "", late = "", learner = ""] = spares;
    const stepMs = Math.floor(safetyMs / 6);
    const when = (step: number): number =>
      step * stepMs + between(random.fork(`step/${step}`), { min: 0, max: Math.floor(stepMs / 3) });
    const changes = [
      // Replaces a member and adds a learner.
      at(when(1)).changeMembers({ remove: [first], add: [early], addLearners: [learner] }),
      // Swaps the learner with the leader or another voter, which becomes a learner.
      at(when(2)).changeMembers({
        promote: [learner],
        demote: [withProbability(random.fork("who"), 50) ? "leader" : second],
      }),
      at(when(4)).changeMembers({ remove: ["leader"], add: [late] }),
    ];
    const troubles = [1, 2, 4].flatMap((step) => {
      const own = random.fork(`trouble/${step}`);
      const fromMs = when(step) + between(own, { min: 0, max: 120 });
      const healMs = fromMs + 3_000;
      const begin = oneOf(own, [
        [],
        [at(fromMs).powerLoss("leader")],
        [at(fromMs).isolate("leader")],
        [at(fromMs).partition([...members.slice(0, 2), late], [...members.slice(2), early, learner])],
        [at(fromMs).kill("follower")],
      ]);
      return begin.length === 0 ? [] : [...begin, at(healMs).healNetwork(), at(healMs).restart("all")];
    });
    return [...changes, ...troubles];
  },
  healAllAtOnce: true,
  durationMs: { sim: 60_000, real: 40_000 },
  shortRun: inMostSeeds(30_000),
});
