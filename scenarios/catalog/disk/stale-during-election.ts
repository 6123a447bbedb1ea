/*
 * Acknowledged writes are on two of three members while the third is isolated. Then one of the two crashes, and the
 * disk of the other is restored from an old copy. The isolated member and the restored one are a majority, but neither
 * holds the acknowledged writes. If they elected a leader, the writes would be lost. They must wait for the crashed
 * member.
 */

import { at } from "../../plan/faults/timeline.ts";
import { inMostSeeds } from "../../plan/scenario.ts";
import { between } from "../../random-values.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";
import { catchingUp } from "../membership/catching-up.ts";

export default scenario({
  name: "stale-during-election",
  why: "A member that lost acknowledged state helps to elect no leader, however long the other members are away.",
  reaches: ["recovery/lost-entries-detected", "recovery/vote-granted"],
  cluster: { voters: 3, config: { ...catchingUp, tickMs: 50, electionTicks: 10 } },
  link: { minDelayMs: 1, maxDelayMs: 8, lossPpm: 1_000, duplicatePpm: 5_000, reorderPpm: 5_000 },
  faults: (context) => {
    const { random, members, safetyMs } = context;
    const first = random.below(members.length);
    const [stale, lagging, dying] = members.map((_, turn) => members[(first + turn) % members.length] ?? "");
    if (stale === undefined || lagging === undefined || dying === undefined) return [];
    const copyMs = between(random, { min: Math.floor(safetyMs * 0.05), max: Math.floor(safetyMs * 0.2) });
    // Before it is isolated, the lagging member must learn from the leader that the other one holds more than the copy.
    const cutMs = copyMs + between(random, { min: 2_000, max: Math.floor(safetyMs * 0.2) + 2_000 });
    const restoreMs = cutMs + between(random, { min: 1_000, max: 4_000 });
    const backMs = restoreMs + between(random, { min: 2_000, max: 6_000 });
    return [
      at(copyMs).copyDisk(stale, "early"),
      at(cutMs).isolate(lagging),
      at(restoreMs).kill(dying),
      at(restoreMs + 1).restoreDisk("early"),
      at(restoreMs + 2 + random.below(500)).healNetwork(),
      at(restoreMs + 2 + random.below(1_000)).restart(stale),
      at(backMs).restart("all"),
    ];
  },
  durationMs: { sim: 45_000, real: 24_000 },
  shortRun: inMostSeeds(22_000),
});
