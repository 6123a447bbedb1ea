/*
 * Flips bits in stored records of running members: keys and values, leases, members, or the position in the log. A member
 * finds the damage when it reads the record or starts again. It must neither serve nor send that record, and must get an
 * intact backend from another member without losing an entry (core/storage/backend-repair.ts).
 *
 * One member always stays intact. If a majority is damaged, no log is compacted: the intact member could otherwise be too
 * far behind to help.
 */

import { defaultMemberConfig } from "../../../core/index.ts";
import { at } from "../../plan/faults/timeline.ts";
import { inMostSeeds } from "../../plan/scenario.ts";
import { oneOf, someOf, withProbability } from "../../random-values.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";
import { episodes, repeatFault } from "../../search/generate/sequence.ts";
import { kills, partitions, powerLosses } from "../../search/generate/swarm.ts";

const never = 100 * defaultMemberConfig.snapshotEntries;

export default scenario({
  name: "bit-rot-in-backend",
  why: "A member never serves or sends a damaged record, and gets an intact copy from another member.",
  reaches: ["disk/backend-repaired", "disk/repair-without-leader"],
  ownMembersWhy: "the records of etcd's backend have no checksums",
  cluster: { voters: [3, 3, 5], config: (random) => ({ snapshotEntries: oneOf(random, [20, never]) }) },
  faults: (context) => {
    const { members, config } = context;
    const count = config.snapshotEntries === never ? members.length - 1 : Math.floor((members.length - 1) / 2);
    const rots = someOf(context.random.fork("victims"), members, count).flatMap((victim) => {
      const random = context.random.fork(`rot/${victim}`);
      return episodes(random, context, { quietMs: 3_000, lengthMs: 1_500 }).flatMap(({ fromMs, untilMs }) => [
        at(fromMs).damageRecord(victim),
        // A running member reads few records again. A start reads all.
        ...(withProbability(random, 60) ? [at(untilMs - 1).kill(victim), at(untilMs).restart(victim)] : []),
      ]);
    });
    return [
      ...rots,
      ...repeatFault(powerLosses, context, { quietMs: 9_000, lengthMs: 1_000 }),
      ...repeatFault(kills, context, { quietMs: 9_000, lengthMs: 1_000 }),
      ...repeatFault(partitions, context, { quietMs: 9_000, lengthMs: 2_000 }),
    ];
  },
  // The members of a majority could all be damaged.
  healAllAtOnce: true,
  durationMs: { sim: 40_000, real: 24_000 },
  shortRun: inMostSeeds(8_000),
});
