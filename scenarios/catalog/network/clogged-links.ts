/*
 * The links of a member hold all messages for a while and then deliver them at once. Votes, appends and replies of old
 * terms arrive in order, after the others have continued without the member.
 */

import { inMostSeeds } from "../../plan/scenario.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";
import { repeatFault } from "../../search/generate/sequence.ts";
import { clogs, isolation } from "../../search/generate/swarm.ts";

export default scenario({
  name: "clogged-links",
  why: "Messages that arrive very late, and all at once, change nothing that was decided in the meantime.",
  reaches: ["raft/append-of-deposed-leader", "raft/conflicting-tail-replaced"],
  cluster: { voters: [3, 3, 5] },
  faults: (context) => [
    ...repeatFault(clogs, context, { quietMs: 2_500, lengthMs: 3_000 }),
    ...repeatFault(isolation, context, { quietMs: 15_000, lengthMs: 1_500 }),
  ],
  durationMs: { sim: 55_000, real: 24_000 },
  shortRun: inMostSeeds(8_000),
});
