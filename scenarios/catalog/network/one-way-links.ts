/*
 * Messages pass in one direction only: a leader that can send but not receive, or a follower that can receive but not
 * answer.
 */

import { at } from "../../plan/faults/timeline.ts";
import { inMostSeeds } from "../../plan/scenario.ts";
import { oneOf } from "../../random-values.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";
import { episodes } from "../../search/generate/sequence.ts";

export default scenario({
  name: "one-way-links",
  why: "A link that works in one direction only neither keeps an unreachable leader in office nor allows two leaders at once.",
  reaches: ["raft/leader-lost-quorum"],
  cluster: { voters: 3, config: { checkQuorum: true } },
  faults: (context) =>
    episodes(context.random.fork("cuts"), context, { quietMs: 3_000, lengthMs: 5_000 }).flatMap(
      ({ fromMs, untilMs }, number) => {
        const kind = oneOf(context.random.fork(`cut/${number}`), ["deafLeader", "muteLeader", "oneLink"]);
        const heal = at(untilMs).healNetwork();
        if (kind === "oneLink") return [at(fromMs).cutOneWay({ from: "leader", to: "follower" }), heal];
        const cuts = context.members.map((name) =>
          at(fromMs).cutOneWay(kind === "deafLeader" ? { from: name, to: "leader" } : { from: "leader", to: name }),
        );
        return [...cuts, heal];
      },
    ),
  durationMs: { sim: 55_000, real: 20_000 },
  shortRun: inMostSeeds(8_000),
});
