/*
 * One member is isolated early, so it does not know what the other two acknowledge. Then the leader stops, and the third
 * member gets an old copy of its data. No running member knows of that loss, and the two are a majority. The restored
 * member must wait for the leader, which holds the only copy of the writes.
 *
 * It can know only by itself that its disk is old: either its files are copies, or its whole disk is rolled back and it
 * distrusts its disk at every start.
 */

import { at } from "../../plan/faults/timeline.ts";
import { inMostSeeds } from "../../plan/scenario.ts";
import { between } from "../../random-values.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";
import { catchingUp } from "../membership/catching-up.ts";

function withOldDisk(how: { readonly name: string; readonly why: string; readonly wholeDisk: boolean }) {
  const { name, why, wholeDisk } = how;
  return scenario({
    name,
    why,
    reaches: ["recovery/disk-in-doubt"],
    cluster: { voters: 3, config: { ...catchingUp, tickMs: 50, electionTicks: 10, distrustDisk: wholeDisk } },
    faults: ({ random, members, safetyMs }) => {
      const first = random.below(members.length);
      const [stale = "", lagging = "", holder = ""] = [...members.slice(first), ...members.slice(0, first)];
      const copyMs = between(random, { min: 2_000, max: 2_000 + Math.floor(safetyMs * 0.1) });
      const restoreMs = copyMs + between(random, { min: 2_000, max: 4_000 });
      const backMs = restoreMs + between(random, { min: 3_000, max: 5_000 });
      return [
        at(copyMs).isolate(lagging),
        at(copyMs + 1).copyDisk(stale, "old"),
        at(restoreMs).kill(holder),
        wholeDisk ? at(restoreMs + 1).rollBackDisk("old") : at(restoreMs + 1).restoreDisk("old"),
        at(restoreMs + 2).healNetwork(),
        at(restoreMs + 2 + random.below(500)).restart(stale),
        at(backMs).restart("all"),
      ];
    },
    durationMs: { sim: 45_000, real: 24_000 },
    shortRun: inMostSeeds(22_000),
  });
}

export const oldFilesLeaderDown = withOldDisk({
  name: "old-files-leader-down",
  why: "A member whose files are old copies waits for the only member with the writes, although no member knows of the loss.",
  wholeDisk: false,
});

export const diskRolledBack = withOldDisk({
  name: "disk-rolled-back",
  why: "With distrustDisk, a member whose whole disk is rolled back waits for the only member with the writes.",
  wholeDisk: true,
});
