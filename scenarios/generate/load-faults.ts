/*
 * Faults for runs under heavy load. They follow each other without long quiet times, and most last only as long as a
 * process needs to restart.
 */
import type { PlannedFault } from "../plan/faults.ts";
import type { GenerationContext } from "../plan/scenario.ts";
import { at } from "../plan/timeline.ts";
import { between, oneOf, withProbability } from "../random-values.ts";
import { anyMember, type FaultClass } from "./swarm.ts";

interface Range {
  readonly min: number;
  readonly max: number;
}

/** Episodes of these classes, one after the other, for the whole fault phase. */
export const inSuccession =
  (classes: readonly [FaultClass, ...FaultClass[]], times: { readonly quietMs: Range; readonly lengthMs: Range }) =>
  (context: GenerationContext): PlannedFault[] => {
    const { random } = context;
    const faults: PlannedFault[] = [];
    for (let fromMs = between(random, times.quietMs); fromMs < context.safetyMs; ) {
      const untilMs = fromMs + between(random, times.lengthMs);
      faults.push(...oneOf(random, classes).generate({ fromMs, untilMs }, context));
      fromMs = untilMs + between(random, times.quietMs);
    }
    return faults;
  };

/** A member that is not the leader, unless it is the only one. */
const anyFollower = (context: GenerationContext): string =>
  context.members.length === 1 ? anyMember(context) : "follower";

/** Kills a member, and sometimes all of them. */
export const crashes = ({ powerLoss }: { readonly powerLoss: boolean }): FaultClass => ({
  name: "crashes",
  generate: ({ fromMs, untilMs }, context) => [
    {
      atMs: fromMs,
      fault: withProbability(context.random, powerLoss ? 50 : 10)
        ? { fault: "killAll", powerLoss }
        : { fault: "kill", target: anyMember(context), powerLoss },
    },
    at(untilMs).restart("all"),
  ],
});

/** Kills a member before it has committed anything else to its new backend. */
export const crashesAfterDefragment = ({ powerLoss }: { readonly powerLoss: boolean }): FaultClass => ({
  name: "crashesAfterDefragment",
  generate: ({ fromMs, untilMs }, context) => {
    const target = anyMember(context);
    return [
      at(fromMs).defragment(target),
      { atMs: fromMs, fault: { fault: "kill", target, powerLoss } },
      at(untilMs).restart("all"),
    ];
  },
});

/** A follower misses entries. Mostly its process and its watches stay alive. */
export const absences: FaultClass = {
  name: "absences",
  generate: ({ fromMs, untilMs }, context) => {
    const target = anyFollower(context);
    return withProbability(context.random, 80)
      ? [at(fromMs).isolate(target), at(untilMs).healNetwork()]
      : [at(fromMs).kill(target), at(untilMs).restart("all")];
  },
};

/** The same class, and shortly after each repair another fault meets the member that catches up. */
export const disturbed = (faultClass: FaultClass): FaultClass => ({
  name: faultClass.name,
  generate: (episode, context) => {
    const { random } = context;
    const target = anyFollower(context);
    const moments = [0, 1, 2].map((turn) => episode.untilMs + 100 * turn + random.below(100));
    const crashMs = episode.untilMs + random.below(400);
    const disturbance = withProbability(random, 60)
      ? moments.map((atMs) => at(atMs).defragment(target))
      : [at(crashMs).powerLoss(target), at(crashMs).restart("all")];
    return [...faultClass.generate(episode, context), ...disturbance];
  },
});

/** The leader's messages, or the leader itself, are held up. Afterwards old messages meet new requests. */
export const lateLeaders: FaultClass = {
  name: "lateLeaders",
  generate: ({ fromMs, untilMs }, { random }) =>
    withProbability(random, 50)
      ? [at(fromMs).pause("leader"), at(untilMs).resume("all")]
      : [at(fromMs).clogLinks("leader"), at(untilMs).healNetwork()],
};

/** All links become slower in steps, so that requests are repeated and their answers arrive seconds late. */
export const risingDelays: FaultClass = {
  name: "risingDelays",
  generate: ({ fromMs, untilMs }, { random, link }) => {
    const delayed = (atMs: number, ms: number) => at(atMs).links({ ...link, minDelayMs: ms, maxDelayMs: ms });
    const firstMs = between(random, { min: 100, max: 400 });
    const stallMs = between(random, { min: (fromMs + untilMs) >> 1, max: untilMs });
    return [
      delayed(fromMs, firstMs),
      delayed(stallMs, between(random, { min: 1_000, max: 3_000 })),
      at(Math.min(untilMs, stallMs + firstMs + random.below(200))).links(link),
    ];
  },
};

/** All disks are slow for the whole fault phase, which widens the time between an answer and its sync. */
export const slowDisksThroughout = ({ members, random }: GenerationContext): PlannedFault[] => {
  const byMs = oneOf(random, [5, 20, 50]);
  return members.map((member) => at(0).slowDisk(member, byMs));
};
