/*
 * Restarts one member after another while clients work, as an operator does for every upgrade.
 */

import { at } from "../../plan/faults/timeline.ts";
import { inMostSeeds } from "../../plan/scenario.ts";
import { between } from "../../random-values.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";

const downMs = 1_000;

export default scenario({
  name: "rolling-restart",
  why: "Restarting members one by one interrupts service only briefly and loses nothing.",
  reaches: ["raft/follower-restarted"],
  faults: (context) => {
    const startMs = Math.floor(context.safetyMs / 8);
    const everyMs = Math.floor((context.safetyMs - startMs) / (2 * context.members.length));
    return context.members.flatMap((name, position) => {
      const random = context.random.fork(`restart/${name}`);
      return [0, 1].flatMap((round) => {
        const turn = position + round * context.members.length;
        const fromMs = startMs + turn * everyMs + between(random, { min: 0, max: Math.floor(everyMs / 8) });
        return [at(fromMs).kill(name), at(fromMs + Math.min(downMs, Math.floor(everyMs / 2))).restart(name)];
      });
    });
  },
  durationMs: { sim: 55_000, real: 24_000 },
  shortRun: inMostSeeds(12_000),
});
