/*
 * Wipes one member's disk and starts it again under its own name. It looks like a new member, but it has voted and
 * acknowledged entries. It must learn that from the others and recover before it takes part in anything.
 */

import { at } from "../../plan/faults/timeline.ts";
import { inMostSeeds } from "../../plan/scenario.ts";
import { between, withProbability } from "../../random-values.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";

export default scenario({
  name: "wiped-member",
  why: "A member that lost its whole disk is not a new member: it must not vote again in a term in which it voted.",
  reaches: ["recovery/empty-disk-detected", "snapshot/installed-while-recovering", "recovery/completed"],
  cluster: { voters: 3, config: { snapshotEntries: 50, snapshotCatchUpEntries: 10, snapshotChunkBytes: 16_384 } },
  faults: (context) => {
    const { random, members, safetyMs } = context;
    const first = random.below(members.length);
    const [wiped, lagging, dying] = members.map((_, turn) => members[(first + turn) % members.length] ?? "");
    if (wiped === undefined || lagging === undefined || dying === undefined) return [];
    // Before it is isolated, the lagging member must learn from a leader that the wiped one has served.
    const [early, late] = context.isShort === true ? [0.33, 0.4] : [0.1, 0.3];
    const cutMs = between(random, { min: Math.floor(safetyMs * early), max: Math.floor(safetyMs * late) });
    const wipeMs = cutMs + between(random, { min: 1_000, max: 4_000 });
    // In half of the runs, the only member that holds everything acknowledged is down for a while.
    const death = withProbability(random, 50) ? [at(wipeMs).kill(dying)] : [];
    return [
      at(cutMs).isolate(lagging),
      ...death,
      at(wipeMs + 1).wipeDisk(wiped),
      at(wipeMs + 2 + random.below(500)).healNetwork(),
      at(wipeMs + 2 + random.below(1_000)).restart(wiped),
      at(wipeMs + between(random, { min: 2_000, max: 6_000 })).restart("all"),
    ];
  },
  durationMs: { sim: 45_000, real: 20_000 },
  shortRun: inMostSeeds(18_000),
});
