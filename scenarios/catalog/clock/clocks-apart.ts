/*
 * Faults and workload for clocks that drift apart by more than lease reads allow for. The leader's clock runs at less
 * than half speed while the leader is isolated. The clocks of the other members run fast. Clients still reach the
 * leader.
 *
 * Two scenarios use this: lease reads must become stale, reads confirmed by a quorum must not.
 */

import type { PlannedFault } from "../../plan/faults/faults.ts";
import { at } from "../../plan/faults/timeline.ts";
import type { GenerationContext, Workload } from "../../plan/scenario.ts";
import { between } from "../../random-values.ts";
import { episodes } from "../../search/generate/sequence.ts";
import { standardWorkload } from "../../search/generate/workload/mix.ts";
import { gets, puts } from "../../search/generate/workload/register.ts";
import { compareAndSets } from "../../search/generate/workload/txn.ts";

/**
 * Few keys and many reads, so that a stale read is soon seen. No leases: they depend on the same clocks and have their
 * own checks.
 */
export const readersAndWriters = (keys: number): Workload =>
  standardWorkload({
    operationsPerSecond: 200,
    keys,
    swarm: false,
    sources: [gets(6), puts(3), compareAndSets(1)],
  });

export function clocksApart(context: GenerationContext): readonly PlannedFault[] {
  const { members } = context;
  return episodes(context.random.fork("apart"), context, { quietMs: 3_000, lengthMs: 4_000 }).flatMap(
    ({ fromMs, untilMs }, number) => {
      const own = context.random.fork(`apart/${number}`);
      return [
        ...members.map((name) => at(fromMs).clockDrift(name, between(own, { min: 300_000, max: 600_000 }))),
        at(fromMs).clockDrift("leader", -between(own, { min: 550_000, max: 700_000 })),
        at(fromMs + 500).isolate("leader"),
        at(untilMs).healNetwork(),
        ...members.map((name) => at(untilMs).clockDrift(name, 0)),
      ];
    },
  );
}
