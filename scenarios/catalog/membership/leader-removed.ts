/*
 * Removes the current leader twice. In some runs the leader also crashes or is isolated at that moment.
 */

import { at } from "../../plan/faults/timeline.ts";
import { inMostSeeds } from "../../plan/scenario.ts";
import { between, withProbability } from "../../random-values.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";
import { catchingUp } from "./catching-up.ts";

export default scenario({
  name: "leader-removed",
  why: "A removed leader steps down for good; the writes it acknowledged remain, and the other members continue.",
  reaches: ["membership/leader-removed"],
  cluster: { voters: 5, spares: 1, config: catchingUp },
  killsSuffice: true,
  faults: ({ random, spares, safetyMs }) => {
    const everyMs = Math.floor(safetyMs / 4);
    const removals = [1, 2].flatMap((number) => {
      const own = random.fork(`removal/${number}`);
      const fromMs = number * everyMs + between(own, { min: 0, max: Math.floor(everyMs / 2) });
      if (withProbability(own, 40)) return [at(fromMs).removeMember("leader")];
      // The leader fails up to 100 ms before or after the request.
      const troubleMs = fromMs + between(own, { min: 0, max: 200 }) - 100;
      const trouble = withProbability(own, 50) ? at(troubleMs).isolate("leader") : at(troubleMs).powerLoss("leader");
      return [
        at(fromMs).removeMember("leader"),
        trouble,
        at(troubleMs + 4_000).healNetwork(),
        at(troubleMs + 4_000).restart("all"),
      ];
    });
    return [...removals, ...spares.map((name) => at(3 * everyMs).addVoter(name))];
  },
  healAllAtOnce: true,
  durationMs: { sim: 55_000, real: 40_000 },
  shortRun: inMostSeeds(24_000),
});
