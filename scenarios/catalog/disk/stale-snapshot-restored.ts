/*
 * Restores one member's disk from an old copy, as a careless operator or a broken storage array does. The member has
 * lost votes and entries, while the leader still counts what it acknowledged. The member must detect this, take part in
 * no quorum until it has recovered, and end with the data of the others.
 *
 * Only one member loses state and the others keep running, because the member detects the loss from what they remember
 * (core/raft/recovery/recovery.ts).
 */

import { at } from "../../plan/faults/timeline.ts";
import { inMostSeeds } from "../../plan/scenario.ts";
import { between } from "../../random-values.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";
import { catchingUp } from "../membership/catching-up.ts";

export default scenario({
  name: "stale-snapshot-restored",
  why: "A member restored from an old copy of its disk recovers what it lost and never serves old state as current.",
  reaches: ["recovery/lost-entries-detected", "recovery/completed"],
  cluster: { voters: 3, config: { ...catchingUp, tickMs: 50, electionTicks: 10, preVote: true, checkQuorum: true } },
  link: { minDelayMs: 1, maxDelayMs: 8, lossPpm: 1_000, duplicatePpm: 5_000, reorderPpm: 5_000 },
  faults: (context) => {
    const { random, members, safetyMs } = context;
    const stale = members[random.below(members.length)] ?? "";
    const copyMs = between(random, { min: Math.floor(safetyMs * 0.05), max: Math.floor(safetyMs * 0.3) });
    const restoreMs = between(random, { min: Math.floor(safetyMs * 0.4), max: Math.floor(safetyMs * 0.6) });
    return [
      at(copyMs).copyDisk(stale, "early"),
      at(restoreMs).restoreDisk("early"),
      at(restoreMs + random.below(2_000)).restart(stale),
    ];
  },
  durationMs: { sim: 45_000, real: 20_000 },
  shortRun: inMostSeeds(12_000),
});
