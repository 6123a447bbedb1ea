/*
 * Search topics for the work of operators: shutdowns, changes of the membership, and disks that fail.
 */

import type { Random } from "../../../core/index.ts";
import type { PlannedFault } from "../../plan/faults/faults.ts";
import { at } from "../../plan/faults/timeline.ts";
import type { GenerationContext } from "../../plan/scenario.ts";
import { between, oneOf, someOf, withProbability } from "../../random-values.ts";
import { inSuccession } from "../../search/generate/sequence.ts";
import { anyMember } from "../../search/generate/swarm.ts";
import { closeCompactions, largePuts } from "../../search/generate/workload/costly.ts";
import { lastingLeases } from "../../search/generate/workload/lease.ts";
import { deletes, gets, puts } from "../../search/generate/workload/register.ts";
import { isolatedShutdowns, orderlyShutdowns, slowDisksThroughout } from "./load-faults.ts";
import { smallLog } from "./replication.ts";
import { crashesOnFullDisks, failingDefragments, failingFiles, passingFullDisks } from "./resource-faults.ts";
import type { NamedTopic } from "./search-scenario.ts";

export const everydayLoad = {
  keys: 10,
  groups: [
    { clients: 6, callsPerSecond: 250, sources: [puts(6), deletes(1), gets(2), lastingLeases(2)] },
    { clients: 1, callsPerSecond: 1, sources: [closeCompactions(1, { backMax: 50 })] },
  ],
};

export const gracefulStops: NamedTopic = {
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
      load: { keys: 10, groups: [{ clients: 12, callsPerSecond: 600, sources: [puts(8), gets(1)] }] },
      faults: (context) => [...slowDisksThroughout(context), ...stops(context)],
      excludesFaults: true,
      durationMs: 4_000,
    };
  },
};

export const failingDisks: NamedTopic = {
  name: "failing-disks",
  why: "A member must never acknowledge or keep what its disk refused to store.",
  share: 2,
  generate: (random) => ({
    voters: oneOf(random, [1, 1, 3]),
    config: { ...smallLog, segmentBytesMax: 4_096 },
    load: everydayLoad,
    faults: inSuccession([failingFiles, failingDefragments], {
      quietMs: { min: 150, max: 400 },
      lengthMs: { min: 150, max: 400 },
    }),
  }),
};

export const fullDisks: NamedTopic = {
  name: "full-disks",
  why: "A member whose disk is full must keep all that it has acknowledged, also the deletions that it still accepts.",
  needs: ["fileCalls", "fullDisk"],
  share: 2,
  isOnlyCombined: true,
  generate: (random) => ({
    voters: oneOf(random, [1, 1, 3]),
    config: { snapshotEntries: oneOf(random, [10, 50]), snapshotCatchUpEntries: 5, segmentBytesMax: 4_096 },
    load: {
      keys: 100,
      groups: [
        ...everydayLoad.groups,
        { clients: 2, callsPerSecond: 100, sources: [deletes(8), largePuts(1, { min: 1, max: 20_000 })] },
      ],
    },
    faults: inSuccession([oneOf(random, [crashesOnFullDisks, passingFullDisks])], {
      quietMs: { min: 300, max: 900 },
      lengthMs: { min: 300, max: 2_000 },
    }),
  }),
};

export const changingMembers: NamedTopic = {
  name: "changing-members",
  why: "New members must catch up and serve, and every member must remember the changes after a restart or a snapshot.",
  exercisedPercent: 70,
  share: 2,
  generate: (random) => ({
    voters: 3,
    spares: 2,
    // With the strict check, the cluster accepts a change only after five seconds without a fault.
    config: { strictReconfig: false, ...(withProbability(random, 50) ? smallLog : undefined) },
    load: everydayLoad,
    faults: replacements,
    excludesFaults: true,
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

export const anyFaults: NamedTopic = {
  name: "any-faults",
  why: "A cluster must survive every row of the table of faults, with any values.",
  isOnlyCombined: true,
  takes: { fault: [20, 50], sequence: [20, 50] },
  share: 2,
  generate: (random) => ({ voters: oneOf(random, [1, 2, 3, 3, 3, 5]), load: everydayLoad, durationMs: 6_000 }),
};

export const leavingMembers: NamedTopic = {
  name: "leaving-members",
  why: "A learner must stay one, and a removed leader must stay away, also after restarts and snapshots.",
  exercisedPercent: 70,
  share: 2,
  generate: (random, { isThorough }) => ({
    voters: 4,
    spares: 1,
    config: { strictReconfig: false, ...smallLog },
    load: everydayLoad,
    faults: ({ spares: [learner = ""] }) => {
      const absent = oneOf(random, [learner, "follower"]);
      const removed = oneOf(random, ["leader", "leader", "follower"]);
      return [
        ...(withProbability(random, 50) ? [at(200).isolate("follower")] : []),
        at(400).addLearner(learner),
        at(1_200).healNetwork(),
        oneOf(random, [at(1_800).isolate(absent), at(1_800).kill(absent)]),
        at(2_000).removeMember(removed),
        ...someOf(
          random,
          [at(2_500).promoteMember(learner), at(2_500).changeMembers({ promote: [learner], demote: ["follower"] })],
          random.below(2),
        ),
        at(3_000).healNetwork(),
        at(3_000).restart("all"),
        oneOf(random, [
          at(4_000).killAll(),
          at(4_000).powerLossOfAll(),
          ...(isThorough ? [] : [at(4_000).defragment(learner)]),
        ]),
        at(4_020).restart("all"),
      ];
    },
    excludesFaults: true,
    durationMs: 6_000,
  }),
};

/** All four losses. The wipe comes last, because the member that replaces the victim has another identity than the copy. */
function eachLoss(victim: string, random: Random): PlannedFault[] {
  const kinds = [at(0).restoreDisk("early"), at(0).rollBackDisk("early"), at(0).damageLog(victim)];
  const first = random.below(kinds.length);
  const losses = [...kinds.slice(first), ...kinds.slice(0, first), at(0).wipeDisk(victim)];
  return [
    at(between(random, { min: 300, max: 1_000 })).copyDisk(victim, "early"),
    ...losses.flatMap(({ fault }, turn) => {
      // Some losses hit a member that is still recovering from the previous one.
      const atMs = 1_500 + 1_200 * turn + random.below(1_000);
      return [{ atMs, fault }, at(atMs + 20).restart("all")];
    }),
  ];
}

/** generate/short/one-state-loss.ts explains why the other members must stay up. */
export const lostDisks: NamedTopic = {
  name: "lost-disks",
  why: "A member whose disk is old, empty or damaged must recover without harm to the others.",
  needs: ["ownMember", "oldDisk"],
  thoroughShare: 8,
  alone: { ownMembersWhy: "etcd does not promise to survive the loss of its data" },
  generate: (random, { isThorough }) => ({
    voters: 3,
    config: withProbability(random, 50) ? smallLog : {},
    load: everydayLoad,
    faults: (context) => {
      const victim = anyMember(context);
      if (isThorough) return eachLoss(victim, random);
      const lose = (ms: number) => {
        const now = at(ms);
        const loss = oneOf(random, [now.restoreDisk("early"), now.rollBackDisk("early"), now.damageLog(victim)]);
        return [loss, at(ms + 20).restart("all")];
      };
      const last = withProbability(random, 50) ? [at(4_000).wipeDisk(victim), at(4_020).restart("all")] : lose(4_000);
      return [at(between(random, { min: 300, max: 1_000 })).copyDisk(victim, "early"), ...lose(2_000), ...last];
    },
    excludesFaults: true,
    durationMs: 7_000,
  }),
};
