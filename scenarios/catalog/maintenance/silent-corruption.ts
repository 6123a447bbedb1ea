/*
 * Flips a bit in the stored data of one member, in some seeds of the leader, in some of none. Its checksum matches.
 * Members compare their hashes periodically, and the CORRUPT alarm must name that member and no other, whatever else is
 * broken.
 *
 * Logs are never compacted here, because a snapshot would copy the flipped bit to another member.
 */

import { at } from "../../plan/faults/timeline.ts";
import { inMostSeeds } from "../../plan/scenario.ts";
import { between, oneOf, withProbability } from "../../random-values.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";
import { repeatFault } from "../../search/generate/sequence.ts";
import { kills, partitions } from "../../search/generate/swarm.ts";
import { standardSources, standardWorkload } from "../../search/generate/workload/mix.ts";

export default scenario({
  name: "silent-corruption",
  why: "Silently changed data is detected, the alarm names only the affected member, and all writes stop.",
  reaches: ["maintenance/hashes-compared"],
  ownMembersWhy: "etcd locks its backend file, so a drill cannot flip a bit while the member runs",
  cluster: {
    voters: [3, 3, 5],
    config: (random) => ({ corruptCheckMs: oneOf(random, [300, 1_500]), snapshotEntries: 1_000_000 }),
  },
  // A compaction could remove the flipped entry, and nothing would be left to detect.
  workload: standardWorkload({ sources: standardSources.filter(({ name }) => name !== "compactions") }),
  faults: (context) => {
    const random = context.random.fork("flip");
    const flipMs = between(random, { min: 5_000, max: Math.floor(context.safetyMs * 0.6) });
    const target = oneOf(random, ["leader", "follower", "follower"]);
    return [
      ...(withProbability(random, 75) ? [at(flipMs).flipValue(target)] : []),
      ...repeatFault(kills, context, { quietMs: 9_000, lengthMs: 2_000 }),
      ...repeatFault(partitions, context, { quietMs: 9_000, lengthMs: 3_000 }),
    ];
  },
  durationMs: { sim: 40_000, real: 30_000 },
  shortRun: inMostSeeds(10_000),
  // Reads from the changed member return the flipped value, so the checks of client results do not apply.
  checks: ["corruption"],
});
