/*
 * Transfers leadership repeatedly, sometimes to a member that cannot take it.
 */

import { at } from "../../plan/faults/timeline.ts";
import { inMostSeeds } from "../../plan/scenario.ts";
import { between, oneOf, someOf } from "../../random-values.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";
import { episodes } from "../../search/generate/sequence.ts";

export default scenario({
  name: "leader-transfer",
  why: "A leadership transfer loses no write and never creates two leaders in one term.",
  reaches: ["raft/transfer-to-lagging-member", "raft/transfer-given-up", "proposal/forwarded-while-held"],
  cluster: { voters: [3, 5] },
  killsSuffice: true,
  faults: (context) =>
    episodes(context.random.fork("transfers"), context, { quietMs: 2_500, lengthMs: 1_500 }).flatMap(
      ({ fromMs, untilMs }, number) => {
        const own = context.random.fork(`transfer/${number}`);
        const [target = "follower"] = someOf(own, context.members, 1);
        const troubleMs = fromMs + between(own, { min: 0, max: 60 }) - 30;
        const trouble = oneOf(own, [
          [],
          [],
          [at(troubleMs).powerLoss(target), at(untilMs).restart("all")],
          [at(troubleMs).isolate(target), at(untilMs).healNetwork()],
          [at(troubleMs).pause("leader"), at(untilMs).resume("all")],
        ]);
        return [at(fromMs).transferLeader(target), ...trouble];
      },
    ),
  durationMs: { sim: 55_000, real: 20_000 },
  shortRun: inMostSeeds(8_000),
});
