/*
 * Fault classes that hit several members. They need nothing of the server, and take their
 * times from the election timeout.
 */
import type { Interrupt, PlannedFault } from "../../plan/faults/faults.ts";
import { faultsOfInterrupt } from "../../plan/faults/interrupt-faults.ts";
import type { CriticalMoment } from "../../plan/faults/moments.ts";
import { at } from "../../plan/faults/timeline.ts";
import type { GenerationContext } from "../../plan/scenario.ts";
import { between, oneOf, someOf, upTo, withProbability } from "../../random-values.ts";
import { type Episode, electionMsOf, type FaultClass } from "./sequence.ts";
import { anyMember, anyTarget } from "./swarm.ts";

type Crash = "kill" | "powerLoss";
/** A way to take one member out of the cluster for a while. */
export type Outage = Extract<Interrupt["by"], Crash | "terminate" | "pause" | "isolate" | "clogLinks">;

/** Whether the outage ends the process. */
export const isCrash = (by: Outage): boolean => by === "kill" || by === "powerLoss" || by === "terminate";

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

/** A member that ignores a failed sync acknowledges data that is not durable. Only a power loss shows that. */
export const powerLossesAfterErrors: FaultClass = {
  name: "powerLossesAfterErrors",
  generate: ({ fromMs, untilMs }, { random, members }) => {
    const targets = someOf(random, members, between(random, { min: 1, max: members.length }));
    const [persistent, lossMs] = [withProbability(random, 70), between(random, { min: fromMs, max: untilMs })];
    return [
      ...targets.map((target) => at(fromMs).failSync(target, { persistent })),
      // A member that has ended at the error finds the lost pages in the cache, and may take them for durable.
      ...(persistent ? [] : targets.map((target) => at((fromMs + lossMs) >> 1).restart(target))),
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
