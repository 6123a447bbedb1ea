/*
 * Flips a bit in a member's log while the member is down: in an old entry, in the newest entry, or at the beginning of
 * a segment. The member may have acknowledged what was stored there. So it must not truncate the log at that place or
 * treat the entry as never written. It must start as a member that lost state, receive the missing entries from the
 * others, and count in no quorum until then (core/storage/salvage.ts).
 *
 * Recovery is always possible: fewer members are damaged than are needed to repair one, so every entry is intact on a
 * member that counts. The others may crash and lose power, which loses nothing acknowledged.
 */

import { at } from "../../plan/faults/timeline.ts";
import { inMostSeeds } from "../../plan/scenario.ts";
import { between, someOf } from "../../random-values.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";
import { episodes, repeatFault } from "../../search/generate/sequence.ts";
import { kills, powerLosses } from "../../search/generate/swarm.ts";

export default scenario({
  name: "bit-rot-in-log",
  why: "A member whose log was damaged recovers everything it acknowledged before it acknowledges anything new.",
  reaches: ["disk/durable-record-damaged", "disk/log-salvaged", "recovery/completed"],
  cluster: { voters: [3, 3, 5] },
  faults: (context) => {
    const { members } = context;
    const victims = someOf(context.random.fork("victims"), members, Math.floor((members.length - 1) / 2));
    const rots = victims.flatMap((victim) => {
      const random = context.random.fork(`rot/${victim}`);
      return episodes(random, context, { quietMs: 5_000, lengthMs: 1_500 }).flatMap(({ fromMs, untilMs }) => [
        at(fromMs).damageLog(victim),
        at(between(random, { min: fromMs + 1, max: untilMs })).restart(victim),
      ]);
    });
    return [
      ...rots,
      ...repeatFault(powerLosses, context, { quietMs: 9_000, lengthMs: 1_000 }),
      ...repeatFault(kills, context, { quietMs: 9_000, lengthMs: 1_000 }),
    ];
  },
  // A damaged member needs more than a majority to recover. If a minority stayed broken, it could wait forever.
  healAllAtOnce: true,
  durationMs: { sim: 55_000, real: 24_000 },
  shortRun: inMostSeeds(8_000),
});
