/*
 * Restores the initial member of a cluster from a copy of its disk that was taken while it was the only member, as a
 * backup of its files from the first day does. According to that copy it is the sole voter. It could lead at
 * once, answer reads and accept writes that no other member ever receives.
 *
 * It must wait until the others had time to contact it, and recover from them (core/raft/recovery/recovery.ts). The
 * others keep running: if no other member can reach it, it continues alone.
 */

import { at } from "../../plan/faults/timeline.ts";
import { inMostSeeds } from "../../plan/scenario.ts";
import { between } from "../../random-values.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";
import { catchingUp } from "../membership/catching-up.ts";

const founder = "n1";

export default scenario({
  name: "founder-restored",
  why: "An initial member restored from the time when it was alone does not serve alone while the others are running.",
  reaches: ["recovery/sole-voter-lost-state", "recovery/snapshot-requested"],
  cluster: { voters: 1, spares: 2, config: catchingUp },
  faults: ({ random, spares, safetyMs }) => {
    const part = (from: number, to: number): number =>
      between(random, { min: Math.floor(safetyMs * from), max: Math.floor(safetyMs * to) });
    const restoreMs = part(0.65, 0.75);
    return [
      at(part(0.03, 0.08)).copyDisk(founder, "alone"),
      ...spares.map((name, position) => at(part(0.1 + position * 0.25, 0.15 + position * 0.25)).addVoter(name)),
      at(restoreMs).restoreDisk("alone"),
      at(restoreMs + random.below(2_000)).restart(founder),
    ];
  },
  healAllAtOnce: true,
  durationMs: { sim: 45_000, real: 40_000 },
  shortRun: inMostSeeds(24_000),
});
