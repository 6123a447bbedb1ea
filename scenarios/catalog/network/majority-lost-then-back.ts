/*
 * Isolates every member from every other, or crashes a majority. Nothing may be acknowledged until the majority
 * returns; then service must continue.
 */

import { at } from "../../plan/faults/timeline.ts";
import { inMostSeeds } from "../../plan/scenario.ts";
import { someOf, withProbability } from "../../random-values.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";
import { episodes } from "../../search/generate/sequence.ts";

export default scenario({
  name: "majority-lost-then-back",
  why: "Without a majority nothing is acknowledged; when it returns, service continues and no acknowledged write is lost.",
  reaches: ["raft/leader-deposed-with-uncommitted-entries", "watch/stream-ended-without-leader"],
  faults: (context) =>
    episodes(context.random.fork("losses"), context, { quietMs: 6_000, lengthMs: 4_000 }).flatMap(
      ({ fromMs, untilMs }, number) => {
        const random = context.random.fork(`loss/${number}`);
        if (withProbability(random, 50)) {
          const alone = context.members.map((name) => [name]);
          return [at(fromMs).partition(...alone), at(untilMs).healNetwork()];
        }
        const majority = someOf(random, context.members, Math.floor(context.members.length / 2) + 1);
        return [...majority.map((name) => at(fromMs).kill(name)), at(untilMs).restart("all")];
      },
    ),
  durationMs: { sim: 55_000, real: 20_000 },
  shortRun: inMostSeeds(8_000),
});
