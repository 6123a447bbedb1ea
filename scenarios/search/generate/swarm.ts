/*
 * The common fault classes. A scenario selects classes, or lets each seed select some of them at random.
 *
 * Every episode leaves the cluster as it found it, so classes can be combined and any one can be removed.
 *
 * Source: Groce et al., Swarm Testing (ISSTA 2012): runs that leave features out find more than runs that use them all.
 */

import type { PlannedFault } from "../../plan/faults/faults.ts";
import { at } from "../../plan/faults/timeline.ts";
import type { GenerationContext } from "../../plan/scenario.ts";
import { between, oneOf, withProbability } from "../../random-values.ts";
import { type FaultClass, repeatFault } from "./sequence.ts";

/**
 * Selects about half of the classes at random, and how often each one occurs. At least one of `classes` is selected;
 * `more` may all be left out.
 */
export function swarmOf(
  classes: readonly FaultClass[],
  context: GenerationContext,
  more: readonly FaultClass[] = [],
): PlannedFault[] {
  const always = context.random.fork("always").below(classes.length);
  return [...classes, ...more].flatMap((faultClass, position) => {
    const random = context.random.fork(`swarm/${faultClass.name}`);
    if (position !== always && withProbability(random, 50)) return [];
    return repeatFault(faultClass, context, {
      quietMs: oneOf(random, [2_000, 5_000, 12_000]),
      lengthMs: oneOf(random, [500, 2_000, 6_000]),
    });
  });
}

const aimOf = ({ aim, random }: GenerationContext): string | undefined =>
  aim !== undefined && withProbability(random, 70) ? aim : undefined;

export const anyMember = (context: GenerationContext): string =>
  aimOf(context) ?? context.members[context.random.below(context.members.length)] ?? "";

/** Usually the leader, because its failure has the greatest effect. */
export const anyTarget = (context: GenerationContext): string =>
  aimOf(context) ??
  (withProbability(context.random, 60)
    ? "leader"
    : withProbability(context.random, 50)
      ? "follower"
      : anyMember(context));

export const isolation: FaultClass = {
  name: "isolation",
  generate: ({ fromMs, untilMs }, context) => [at(fromMs).isolate(anyTarget(context)), at(untilMs).healNetwork()],
};

export const partitions: FaultClass = {
  name: "partitions",
  generate: ({ fromMs, untilMs }, context) => {
    const left = context.members.filter(() => withProbability(context.random, 50));
    const right = context.members.filter((name) => !left.includes(name));
    return left.length === 0 || right.length === 0
      ? []
      : [at(fromMs).partition(left, right), at(untilMs).healNetwork()];
  },
};

export const oneWayCuts: FaultClass = {
  name: "oneWayCuts",
  generate: ({ fromMs, untilMs }, context) => {
    const from = anyMember(context);
    const others = context.members.filter((name) => name !== from);
    const to = others[context.random.below(Math.max(1, others.length))];
    return to === undefined ? [] : [at(fromMs).cutOneWay({ from, to }), at(untilMs).healNetwork()];
  },
};

export const badLinks: FaultClass = {
  name: "badLinks",
  generate: ({ fromMs, untilMs }, context) => {
    const { random } = context;
    const law = {
      minDelayMs: between(random, { min: 0, max: 20 }),
      maxDelayMs: between(random, { min: 20, max: 150 }),
      lossPpm: oneOf(random, [0, 20_000, 100_000, 300_000]),
      duplicatePpm: oneOf(random, [0, 50_000]),
      reorderPpm: oneOf(random, [0, 50_000]),
    };
    return [at(fromMs).links(law), at(untilMs).links(context.link)];
  },
};

export const kills: FaultClass = {
  name: "kills",
  generate: ({ fromMs, untilMs }, context) => [at(fromMs).kill(anyTarget(context)), at(untilMs).restart("all")],
};

export const powerLosses: FaultClass = {
  name: "powerLosses",
  generate: ({ fromMs, untilMs }, context) => [
    withProbability(context.random, 30) ? at(fromMs).powerLossOfAll() : at(fromMs).powerLoss(anyTarget(context)),
    at(untilMs).restart("all"),
  ],
};

export const pauses: FaultClass = {
  name: "pauses",
  generate: ({ fromMs, untilMs }, context) => [at(fromMs).pause(anyTarget(context)), at(untilMs).resume("all")],
};

export const slowDisks: FaultClass = {
  name: "slowDisks",
  generate: ({ fromMs, untilMs }, context) => {
    const member = anyMember(context);
    const byMs = between(context.random, { min: 20, max: 500 });
    return [at(fromMs).slowDisk(member, byMs), at(untilMs).slowDisk(member, 0)];
  },
};

/**
 * The process ends by itself after the failed sync. At the end of the episode the disk is repaired and the process
 * restarted.
 */
export const failedSyncs: FaultClass = {
  name: "failedSyncs",
  generate: ({ fromMs, untilMs }, context) => {
    const member = anyMember(context);
    const persistent = withProbability(context.random, 50);
    return [at(fromMs).failSync(member, { persistent }), at(untilMs).mendDisk(member), at(untilMs).restart("all")];
  },
};

/**
 * At the end of the episode an operator frees space and disarms the alarm. The member is restarted, because it ended if
 * its log had no space left either.
 */
export const fullDisks: FaultClass = {
  name: "fullDisks",
  generate: ({ fromMs, untilMs }, context) => {
    const member = anyMember(context);
    return [
      at(fromMs).fillDisk(member),
      at(untilMs).mendDisk(member),
      at(untilMs).disarmAlarms(),
      at(untilMs).restart("all"),
    ];
  },
};

/**
 * One member's backend file shrinks to its contents while the files of the others keep their largest size. The operator
 * then disarms alarms, so that writes continue.
 */
export const defragments: FaultClass = {
  name: "defragments",
  generate: ({ fromMs, untilMs }, context) => [at(fromMs).defragment(anyMember(context)), at(untilMs).disarmAlarms()],
};

export const clogs: FaultClass = {
  name: "clogs",
  generate: ({ fromMs, untilMs }, context) => [at(fromMs).clogLinks(anyTarget(context)), at(untilMs).healNetwork()],
};

/** Jumps forwards or backwards. Ticks are not affected. */
export const clockJumps: FaultClass = {
  name: "clockJumps",
  generate: ({ fromMs }, context) => {
    const far = between(context.random, { min: 50, max: 3_000 });
    return [at(fromMs).clockJump(anyTarget(context), withProbability(context.random, 50) ? far : -far)];
  },
};

/** At most as far as lease reads allow for at every generated election timeout. */
export const clockDrifts: FaultClass = {
  name: "clockDrifts",
  generate: ({ fromMs, untilMs }, context) => {
    const drifting = context.members.filter(() => withProbability(context.random, 70));
    return [
      ...drifting.map((name) => at(fromMs).clockDrift(name, between(context.random, { min: -30_000, max: 30_000 }))),
      ...drifting.map((name) => at(untilMs).clockDrift(name, 0)),
    ];
  },
};

/** Transfers leadership. In 40 % of the episodes the target is isolated shortly before. */
export const transfers: FaultClass = {
  name: "transfers",
  generate: ({ fromMs, untilMs }, context) => {
    const target = withProbability(context.random, 50) ? "follower" : anyMember(context);
    const trouble = withProbability(context.random, 40)
      ? [at(fromMs - 10).isolate(target), at(untilMs).healNetwork()]
      : [];
    return [at(fromMs).transferLeader(target), ...trouble];
  },
};

/** Classes that neither change clocks nor restore old copies of disks. */
export const plainClasses: readonly FaultClass[] = [
  isolation,
  partitions,
  oneWayCuts,
  badLinks,
  kills,
  powerLosses,
  pauses,
  slowDisks,
];

/**
 * Classes for the `more` parameter of `swarmOf`. Put a new class here: one more entry in `plainClasses` would change
 * the class that is always selected, and with it the plans of all seeds.
 */
export const optionalClasses: readonly FaultClass[] = [failedSyncs, clogs, fullDisks];
