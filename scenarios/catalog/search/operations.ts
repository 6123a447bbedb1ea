/*
 * Search topics for the work of operators: shutdowns, changes of the membership, and disks that fail.
 */
import { inSuccession, isolatedShutdowns, orderlyShutdowns, slowDisksThroughout } from "../../generate/load-faults.ts";
import { failingDefragments, failingFiles } from "../../generate/resource-faults.ts";
import { closeCompactions } from "../../generate/workload/costly.ts";
import { grouped } from "../../generate/workload/groups.ts";
import { lastingLeases } from "../../generate/workload/lease.ts";
import { deletes, gets, puts } from "../../generate/workload/register.ts";
import type { PlannedFault } from "../../plan/faults.ts";
import type { GenerationContext } from "../../plan/scenario.ts";
import { at } from "../../plan/timeline.ts";
import { between, oneOf, someOf, withProbability } from "../../random-values.ts";
import { smallLog } from "./replication.ts";
import type { SearchTopic } from "./search-scenario.ts";

const everydayLoad = grouped({
  keys: 10,
  groups: [
    { clients: 6, callsPerSecond: 250, sources: [puts(6), deletes(1), gets(2), lastingLeases(2)] },
    { clients: 1, callsPerSecond: 1, sources: [closeCompactions(1, { backMax: 50 })] },
  ],
});

export const gracefulStops: SearchTopic = {
  name: "graceful-stops",
  why: "A member that is shut down must end in time, and tell the truth about its calls in progress.",
  generate: (random) => {
    const voters = oneOf(random, [1, 3, 3]);
    const stops = inSuccession(voters === 1 ? [orderlyShutdowns] : [orderlyShutdowns, isolatedShutdowns], {
      quietMs: { min: 200, max: 500 },
      lengthMs: { min: 1, max: 20 },
    });
    return {
      voters,
      workload: grouped({ keys: 10, groups: [{ clients: 12, callsPerSecond: 600, sources: [puts(8), gets(1)] }] }),
      faults: (context) => [...slowDisksThroughout(context), ...stops(context)],
      durationMs: 4_000,
    };
  },
};

export const failingDisks: SearchTopic = {
  name: "failing-disks",
  why: "A member must never acknowledge or keep what its disk refused to store.",
  generate: (random) => ({
    voters: oneOf(random, [1, 1, 3]),
    config: { ...smallLog, segmentBytesMax: 4_096 },
    workload: everydayLoad,
    faults: inSuccession([failingFiles, failingDefragments], {
      quietMs: { min: 150, max: 400 },
      lengthMs: { min: 150, max: 400 },
    }),
  }),
};

export const changingMembers: SearchTopic = {
  name: "changing-members",
  why: "New members must catch up and serve, and every member must remember the changes after a restart or a snapshot.",
  generate: (random) => ({
    voters: 3,
    spares: 2,
    // With the strict check, the cluster accepts a change only after five seconds without a fault.
    config: { strictReconfig: false, ...(withProbability(random, 50) ? smallLog : undefined) },
    workload: everydayLoad,
    faults: replacements,
  }),
};

/**
 * Each spare replaces an initial member. The member that stays either misses the addition and returns under the new
 * member as its leader, or fails after the replacement.
 */
function replacements(context: GenerationContext): PlannedFault[] {
  const { random, members, spares } = context;
  const leaving = someOf(random, members, spares.length);
  const staying = members.find((name) => !leaving.includes(name)) ?? "follower";
  let nowMs = 0;
  const next = () => {
    nowMs += between(random, { min: 150, max: 400 });
    return at(nowMs);
  };
  const join = (spare: string): PlannedFault[] =>
    withProbability(random, 50) ? [next().addVoter(spare)] : [next().addLearner(spare), next().promoteMember(spare)];
  const missJoin = (spare: string): PlannedFault[] => [
    next().kill(staying),
    next().addLearner(spare),
    next().promoteMember(spare),
    next().transferLeader(spare),
    next().restart("all"),
  ];
  const fail = (): PlannedFault[] =>
    withProbability(random, 50)
      ? [next().kill(staying), next().restart("all")]
      : [next().isolate(staying), next().healNetwork()];
  return spares.flatMap((spare, position) => {
    const leave = () => next().removeMember(leaving[position] ?? "follower");
    return withProbability(random, 60) ? [...missJoin(spare), leave()] : [...join(spare), leave(), ...fail()];
  });
}
