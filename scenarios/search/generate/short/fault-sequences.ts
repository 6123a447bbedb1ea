/*
 * Fault classes that consist of several faults in an order that independent episodes rarely produce.
 */

import { at } from "../../../plan/faults/timeline.ts";
import { between, oneOf, someOf } from "../../../random-values.ts";
import { electionMsOf, type FaultClass } from "../sequence.ts";
import { snapshotMoments } from "./dense-faults.ts";

/** Each process ends after a few requests, so that answers for it reach its successor. */
export const crashLoops: FaultClass = {
  name: "crashLoops",
  generate: ({ fromMs }, { random }) => {
    const after = oneOf(random, ["writeForwarded", "writeForwarded", "readForwarded", "logWritten"]);
    const by = oneOf(random, ["kill", "powerLoss"]);
    return [1, 2, 2, 3].map((count) => at(fromMs).interrupt({ after, by, count, forMs: 1 + random.below(20) }));
  },
};

/** A follower returns while the leader has committed entries that are not on its own disk yet. */
export const returnsToSlowLeader: FaultClass = {
  name: "returnsToSlowLeader",
  generate: ({ fromMs, untilMs }, context) => [
    at(fromMs).isolate("follower"),
    at(untilMs).interrupt({ after: "appendSent", by: "slowDisk", forMs: 2 * electionMsOf(context) }),
    at(untilMs + context.random.below(electionMsOf(context))).healNetwork(),
  ],
};

/** A follower falls behind and returns. A member then crashes at some step of the snapshot transfer. */
export const interruptedCatchUps: FaultClass = {
  name: "interruptedCatchUps",
  generate: ({ fromMs, untilMs }, { random }) => [
    at(fromMs).isolate("follower"),
    at(untilMs).healNetwork(),
    at(untilMs).interrupt({
      after: oneOf(random, snapshotMoments),
      by: oneOf(random, ["kill", "powerLoss"]),
      forMs: 1 + random.below(200),
    }),
  ],
};

/** One member with a slow disk crashes again and again, so each process inherits the unfinished work of the last. */
export const slowCrashLoops: FaultClass = {
  name: "slowCrashLoops",
  generate: ({ fromMs }, { random, members }) => {
    const [name = "follower"] = someOf(random, members, 1);
    const everyMs = between(random, { min: 300, max: 700 });
    const crashesMs = [0, 1, 2, 3].map((turn) => fromMs + turn * everyMs);
    return [
      at(fromMs).slowDisk(name, between(random, { min: 100, max: 300 })),
      ...crashesMs.flatMap((ms) => [at(ms).powerLoss(name), at(ms + 1).restart(name)]),
      at(fromMs + 4 * everyMs).slowDisk(name, 0),
    ];
  },
};

/** One member restarts faster than the others commit, so each process sees the results of its predecessors' writes. */
export const restartsDuringCommits: FaultClass = {
  name: "restartsDuringCommits",
  generate: ({ fromMs }, { random, members, config }) => {
    const [name = "follower"] = someOf(random, members, 1);
    const others = members.filter((other) => other !== name);
    const everyMs = between(random, { min: 2 * config.tickMs, max: 3 * config.tickMs });
    const crashesMs = [0, 1, 2, 3, 4].map((turn) => fromMs + turn * everyMs);
    return [
      ...others.map((other) => at(fromMs).slowDisk(other, everyMs)),
      ...crashesMs.flatMap((ms) => [at(ms).kill(name), at(ms + 1).restart(name)]),
      ...others.map((other) => at(fromMs + 5 * everyMs).slowDisk(other, 0)),
    ];
  },
};
