/*
 * A cluster of three members grows to five and shrinks to three again, while leaders fail and clients work.
 */

import { at } from "../../plan/faults/timeline.ts";
import { inMostSeeds } from "../../plan/scenario.ts";
import { between, withProbability } from "../../random-values.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";
import { catchingUp } from "./catching-up.ts";

export default scenario({
  name: "grow-and-shrink",
  why: "While members are added and removed, two majorities never decide differently.",
  reaches: ["membership/member-added", "membership/member-removed", "membership/change-waited"],
  cluster: { voters: 3, spares: 2, config: catchingUp },
  killsSuffice: true,
  faults: ({ random, members, spares, safetyMs }) => {
    const slotMs = Math.floor(safetyMs / 6);
    const when = (slot: number): number =>
      slot * slotMs + between(random.fork(`slot/${slot}`), { min: 0, max: Math.floor(slotMs / 2) });
    const troubles = [1, 2, 3, 4].flatMap((slot) => {
      const own = random.fork(`trouble/${slot}`);
      if (withProbability(own, 50)) return [];
      const fromMs = when(slot) + between(own, { min: 0, max: 1_000 });
      const begin = withProbability(own, 50) ? at(fromMs).powerLoss("leader") : at(fromMs).isolate("leader");
      return [begin, at(fromMs + 3_000).healNetwork(), at(fromMs + 3_000).restart("all")];
    });
    return [
      ...spares.map((name, position) => at(when(position + 1)).addVoter(name)),
      // Both are requested at once, so the second has to wait for the first.
      ...members.slice(0, 2).map((name) => at(when(4)).removeMember(name)),
      ...troubles,
    ];
  },
  healAllAtOnce: true,
  durationMs: { sim: 60_000, real: 40_000 },
  shortRun: inMostSeeds(24_000),
});
