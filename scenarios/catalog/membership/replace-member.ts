/*
 * A machine fails for good. The operator removes its member first, then adds a new one on another machine.
 */

import { at } from "../../plan/faults/timeline.ts";
import { inMostSeeds } from "../../plan/scenario.ts";
import { between, someOf, withProbability } from "../../random-values.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";
import { catchingUp } from "./catching-up.ts";

export default scenario({
  name: "replace-member",
  why: "A failed member is replaced by a new one that ends with the data of the others.",
  reaches: ["membership/member-removed", "membership/member-added"],
  cluster: { voters: 3, spares: 1, config: catchingUp },
  killsSuffice: true,
  faults: ({ random, members, spares, safetyMs }) => {
    const [dead = "follower"] = someOf(random.fork("who"), members, 1);
    const diesMs = Math.floor(safetyMs / 6) + between(random.fork("when"), { min: 0, max: 3_000 });
    const removedMs = diesMs + between(random.fork("removed"), { min: 500, max: 8_000 });
    const addedMs = removedMs + between(random.fork("added"), { min: 0, max: 4_000 });
    const laterMs = addedMs + between(random.fork("later"), { min: 1_000, max: 10_000 });
    const later = withProbability(random.fork("trouble"), 50)
      ? [at(laterMs).powerLoss("leader"), at(laterMs + 3_000).restart("all")]
      : [at(laterMs).isolate("follower"), at(laterMs + 3_000).healNetwork()];
    return [
      withProbability(random.fork("how"), 50) ? at(diesMs).powerLoss(dead) : at(diesMs).isolate(dead),
      at(removedMs).removeMember(dead),
      ...spares.map((name) => at(addedMs).addVoter(name)),
      ...later,
    ];
  },
  healAllAtOnce: true,
  durationMs: { sim: 55_000, real: 40_000 },
  shortRun: inMostSeeds(20_000),
});
