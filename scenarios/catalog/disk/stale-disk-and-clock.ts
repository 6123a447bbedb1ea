/*
 * Sets a member's clock back and later restores an old copy of its disk several times. A member derives the number of
 * its incarnation from its disk and its clock, and both are wrong here. Other members have seen the later incarnations
 * and tell it (core/raft/recovery/incarnations.ts).
 *
 * Without that, a leader could take the new incarnation for an old one and ignore it. Or it could count an
 * acknowledgement of an old incarnation for entries that the new one does not hold.
 */

import { at } from "../../plan/faults/timeline.ts";
import { inMostSeeds } from "../../plan/scenario.ts";
import { between } from "../../random-values.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";
import { catchingUp } from "../membership/catching-up.ts";

export default scenario({
  name: "stale-disk-and-clock",
  why: "A member whose disk and clock are both set back is not mistaken for one of its previous incarnations.",
  reaches: ["recovery/incarnation-too-low", "recovery/reply-of-previous-incarnation"],
  cluster: { voters: 3, config: { ...catchingUp, tickMs: 50, electionTicks: 10 } },
  link: { minDelayMs: 1, maxDelayMs: 8, lossPpm: 1_000, duplicatePpm: 5_000, reorderPpm: 50_000 },
  faults: (context) => {
    const { random, members, safetyMs, pace } = context;
    const stale = members[random.below(members.length)] ?? "";
    const backMs = between(random, { min: Math.floor(safetyMs * 0.03), max: Math.floor(safetyMs * 0.1) });
    const faults = [at(backMs).kill(stale), at(backMs + 1).clockJump(stale, -3_600_000), at(backMs + 2).restart(stale)];
    let nowMs = backMs + between(random, { min: 1_500, max: 3_000 });
    faults.push(at(nowMs).copyDisk(stale, "early"));
    // Each incarnation starts from the same disk with a clock that is of no help: the first from its own disk, three
    // more from the copy.
    for (let incarnation = 0; incarnation < 4; incarnation++) {
      // A process on a busy machine needs seconds to start and reach the others.
      nowMs += between(random, { min: pace.hasExactTiming ? 1_000 : 5_000, max: Math.floor(safetyMs * 0.15) });
      faults.push(incarnation === 0 ? at(nowMs).kill(stale) : at(nowMs).restoreDisk("early"));
      faults.push(at(nowMs + 1 + random.below(500)).restart(stale));
    }
    return faults;
  },
  durationMs: 45_000,
  shortRun: inMostSeeds(14_000),
});
