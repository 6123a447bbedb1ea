/*
 * Faults of what a member depends on, for runs under heavy load: calls to its disk that fail, and peers that stop reading.
 */
import type { Random } from "../../../core/index.ts";
import type { PlannedFault } from "../../plan/faults/faults.ts";
import { at } from "../../plan/faults/timeline.ts";
import { oneOf, withProbability } from "../../random-values.ts";
import type { FaultClass } from "../../search/generate/sequence.ts";
import { anyMember } from "../../search/generate/swarm.ts";

/** A power loss often follows a failed call, because only that shows whether the member ignored the error. */
const repairAt = (ms: number, target: string, random: Random): PlannedFault[] => [
  withProbability(random, 60) ? at(ms).powerLossOfAll() : at(ms).kill(target),
  at(ms).mendDisk(target),
  at(ms).disarmAlarms(),
  at(ms).restart("all"),
];

/** Writes or syncs of the log or the backend fail, and the member may stop. */
export const failingFiles: FaultClass = {
  name: "failingFiles",
  generate: ({ fromMs, untilMs }, context) => {
    const { random } = context;
    const target = anyMember(context);
    const failure = at(fromMs).failFile(target, {
      file: oneOf(random, ["log", "backend"]),
      call: oneOf(random, ["write", "sync"]),
      error: oneOf(random, ["EIO", "ENOSPC"]),
      persistent: withProbability(random, 50),
    });
    return [failure, ...repairAt(untilMs, target, random)];
  },
};

/** The member fails before its disk has space again, so it loses whatever it held back in memory. */
export const crashesOnFullDisks: FaultClass = {
  name: "crashesOnFullDisks",
  generate: ({ fromMs, untilMs }, context) => {
    const target = anyMember(context);
    return [at(fromMs).fillDisk(target), ...repairAt(untilMs, target, context.random)];
  },
};

/** The disk gets space again while the member runs. No restart cleans up after the tasks that failed meanwhile. */
export const passingFullDisks: FaultClass = {
  name: "passingFullDisks",
  generate: ({ fromMs, untilMs }, context) => {
    const target = anyMember(context);
    const end = at(untilMs);
    return [
      at(fromMs).fillDisk(target),
      end.defragment(target),
      end.mendDisk(target),
      end.disarmAlarms(),
      end.restart("all"),
    ];
  },
};

/** One step of a defragmentation fails. The member may stop, or go on with either backend. */
export const failingDefragments: FaultClass = {
  name: "failingDefragments",
  generate: ({ fromMs, untilMs }, context) => {
    const { random } = context;
    const target = anyMember(context);
    const copying = ["snapshotWritten", "snapshotWritten", "snapshotSynced"] as const;
    const after = oneOf(random, ["defragmentStarted", ...copying, "renameStarted", "renamed", "renamed"]);
    // Each write of the copy can have its own path for errors.
    const count = after === "snapshotWritten" ? 1 + random.below(4) : 1;
    return [
      at(fromMs).interrupt({ after, count, by: "failDisk", forMs: untilMs - fromMs }),
      at(fromMs).defragment(target),
      ...repairAt(untilMs, target, random),
    ];
  },
};

/**
 * The connections to a follower fill up. Then it reads again, or its process is replaced. The leader keeps running, so
 * whatever it remembers about the full connection stays.
 */
export const stalledFollowers: FaultClass = {
  name: "stalledFollowers",
  generate: ({ fromMs, untilMs }, { random, members }) => {
    const target = members.at(-1) ?? "follower";
    const stall = oneOf(random, [
      at(fromMs).pause(target),
      at(fromMs).clogLinks(target),
      at(fromMs).slowLinks(target, { bytesPerSecond: oneOf(random, [20_000, 500_000]) }),
    ]);
    return [
      stall,
      ...(withProbability(random, 50) ? [at(untilMs).kill(target)] : []),
      at(untilMs).resume("all"),
      at(untilMs).healNetwork(),
      at(untilMs).restart("all"),
    ];
  },
};
