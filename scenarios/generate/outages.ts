/*
 * Fault classes that hit several members, or let other classes overlap. They need nothing of the server, and take their
 * times from the election timeout.
 */
import type { FaultName, Interrupt, PlannedFault } from "../plan/faults.ts";
import { faultsOfInterrupt } from "../plan/interrupt-faults.ts";
import type { CriticalMoment } from "../plan/moments.ts";
import type { GenerationContext } from "../plan/scenario.ts";
import { at } from "../plan/timeline.ts";
import { between, oneOf, someOf, upTo, withProbability } from "../random-values.ts";
import { type Episode, electionMsOf, type FaultClass } from "./sequence.ts";
import { anyMember, anyTarget } from "./swarm.ts";

type Crash = "kill" | "powerLoss";
/** A way to take one member out of the cluster for a while. */
export type Outage = Extract<Interrupt["by"], Crash | "terminate" | "pause" | "isolate" | "clogLinks">;

/** A single fault, or interrupts that wait for a change of a file. */
export type Means = FaultName | "fileSteps";

/** The faults that a store survives and its world can make. */
export interface Repertoire {
  readonly outages: readonly [Outage, ...Outage[]];
  /** Those of the store file. */
  readonly operations: readonly string[];
  readonly has: (means: Means) => boolean;
}

/** The fault of one member for the length of an episode, and its repair. */
export function outageOf(by: Outage, member: string, { fromMs, untilMs }: Episode): PlannedFault[] {
  const { fault, repair } = faultsOfInterrupt({ by, forMs: untilMs - fromMs }, member);
  return [{ atMs: fromMs, fault }, ...(repair === undefined ? [] : [{ atMs: untilMs, fault: repair }])];
}

/** One member, which is usually the leader, or some, or all. */
function targetsOf(context: GenerationContext): readonly string[] {
  const { random, members } = context;
  const count = between(random, { min: 1, max: members.length });
  return count === 1 ? [anyTarget(context)] : someOf(random, members, count);
}

/** The members crash together or shortly after one another. They return at once, or at the end of the episode. */
export const crashes = (by: Crash | "terminate"): FaultClass => ({
  name: `crashes/${by}`,
  generate: ({ fromMs, untilMs }, context) => {
    const { random } = context;
    const targets = targetsOf(context);
    const gapMs = withProbability(random, 25) ? upTo(random, electionMsOf(context) >> 2) : 0;
    const downMs = withProbability(random, 50) ? upTo(random, electionMsOf(context) >> 1) : untilMs - fromMs;
    return [
      ...targets.map((target, turn) => at(fromMs + turn * gapMs)[by](target)),
      at(fromMs + (targets.length - 1) * gapMs + downMs).restart("all"),
    ];
  },
});

/** Each crash follows soon after the last restart: during the start, the recovery or the first election. */
export const repeatedCrashes = (by: Crash): FaultClass => ({
  name: `repeatedCrashes/${by}`,
  generate: ({ fromMs }, context) => {
    const { random } = context;
    const same = withProbability(random, 50) ? targetsOf(context) : undefined;
    let crashMs = fromMs;
    return Array.from({ length: between(random, { min: 2, max: 4 }) }).flatMap(() => {
      const restartMs = crashMs + upTo(random, electionMsOf(context) >> 2);
      const planned = (same ?? targetsOf(context)).map((target) => at(crashMs)[by](target));
      crashMs = restartMs + upTo(random, electionMsOf(context));
      return [...planned, at(restartMs).restart("all")];
    });
  },
});

/** In half of the episodes a member restarts first, because a start has file steps of its own. */
export const crashesAt = (moments: readonly CriticalMoment[]): FaultClass => ({
  name: "crashesAt",
  generate: ({ fromMs }, context) => {
    const { random } = context;
    const by = oneOf(random, ["kill", "powerLoss", "powerLossOfAll"]);
    const how = { by, count: upTo(random, 4), forMs: upTo(random, electionMsOf(context) >> 1) };
    const interrupts = someOf(random, moments, 1).map((after) => at(fromMs).interrupt({ ...how, after }));
    const restart = outageOf("kill", anyMember(context), { fromMs, untilMs: fromMs + 1 });
    return withProbability(random, 50) ? [...interrupts, ...restart] : interrupts;
  },
});

/** One call fails just after a sync. So the error meets a later step of a write, and not only the append to the log. */
export const errorsAfterSyncs: FaultClass = {
  name: "errorsAfterSyncs",
  generate: ({ fromMs, untilMs }, { random }) => {
    const forMs = untilMs - fromMs;
    return [
      at(fromMs).interrupt({ after: "synced", by: "failDisk", count: 1 + random.below(6), forMs: forMs >> 1 }),
      at(untilMs).restart("all"),
    ];
  },
};

/** A member that ignores a failed sync acknowledges data that is not durable. Only a power loss shows that. */
export const powerLossesAfterErrors: FaultClass = {
  name: "powerLossesAfterErrors",
  generate: ({ fromMs, untilMs }, { random, members }) => {
    const targets = someOf(random, members, between(random, { min: 1, max: members.length }));
    const [persistent, lossMs] = [withProbability(random, 70), between(random, { min: fromMs, max: untilMs })];
    return [
      ...targets.map((target) => at(fromMs).failSync(target, { persistent })),
      ...targets.flatMap((target) => [at(lossMs).powerLoss(target), at(lossMs).mendDisk(target)]),
      at(untilMs).restart("all"),
    ];
  },
};

/** The other members need no election and keep writing, so the follower has stale data at once. */
export const isolatedFollowers: FaultClass = {
  name: "isolatedFollowers",
  generate: ({ fromMs, untilMs }) => [at(fromMs).isolate("follower"), at(untilMs).healNetwork()],
};

/** Two members cannot reach each other, and both reach all others. So both may campaign for the same votes. */
export const bridges: FaultClass = {
  name: "bridges",
  generate: ({ fromMs, untilMs }, { random, members }) => {
    const [from, to] = someOf(random, members, 2);
    if (from === undefined || to === undefined) return [];
    return [
      at(fromMs).cutOneWay({ from, to }),
      at(fromMs).cutOneWay({ from: to, to: from }),
      at(untilMs).healNetwork(),
    ];
  },
};

/** A member misses writes. When it returns, most others have an outage each, so the cluster may have to rely on it. */
export const laggingMembers = (outages: readonly [Outage, ...Outage[]]): FaultClass => ({
  name: "laggingMembers",
  generate: (episode, context) => {
    const { random, members } = context;
    const electionMs = electionMsOf(context);
    const lagging = anyMember(context);
    const fromMs = episode.untilMs + oneOf(random, [0, upTo(random, electionMs)]);
    const ofOthers = members
      .filter((name) => name !== lagging && withProbability(random, 75))
      .flatMap((name) => {
        const lengthsMs = [
          upTo(random, electionMs),
          between(random, { min: electionMs, max: 3 * electionMs }),
        ] as const;
        return outageOf(oneOf(random, outages), name, { fromMs, untilMs: fromMs + oneOf(random, lengthsMs) });
      });
    return [...outageOf(oneOf(random, outages), lagging, episode), ...ofOthers];
  },
});

/** The faults that show the commonest mistakes: a leader is cut off, one is paused, one is killed, and all members lose power. */
export const commonestOutages = (outages: readonly Outage[]): FaultClass => ({
  name: "commonestOutages",
  generate: ({ fromMs }, context) => {
    const electionMs = electionMsOf(context);
    const stops = (["isolate", "pause", "kill", "powerLoss"] as const).filter((by) => outages.includes(by));
    return stops.flatMap((by, turn) => {
      const beginMs = fromMs + 3 * turn * electionMs;
      const episode = { fromMs: beginMs, untilMs: beginMs + (by === "powerLoss" ? electionMs >> 2 : 2 * electionMs) };
      // A role may belong to another member by the time of the repair.
      const targets = by === "powerLoss" ? context.members : ["leader"];
      return [
        ...targets.flatMap((it) => outageOf(by, it, episode).slice(0, 1)),
        ...outageOf(by, "all", episode).slice(1),
      ];
    });
  },
});

/** Two episodes of these classes, in either order. The second begins soon after a step of the first, or within it. */
export const overlapping = (classes: readonly [FaultClass, ...FaultClass[]]): FaultClass => ({
  name: "overlapping",
  generate: (episode, context) => {
    const { random } = context;
    const position = random.below(classes.length);
    const [first = classes[0], second = classes[0]] = [...classes.slice(position), ...classes];
    const earlier = first.generate(episode, context);
    const stepMs = oneOf(random, [between(random, { min: episode.fromMs, max: episode.untilMs }), ...timesOf(earlier)]);
    const fromMs = stepMs + upTo(random, electionMsOf(context));
    return [...earlier, ...second.generate({ fromMs, untilMs: fromMs + episode.untilMs - episode.fromMs }, context)];
  },
});

const timesOf = (faults: readonly PlannedFault[]): number[] => [...new Set(faults.map(({ atMs }) => atMs))];
