/*
 * Two of five or seven members lose state: an old copy of the disk is restored, the disk is wiped, or the log is
 * damaged. This happens at the same time, while the first is recovering, or long after that.
 *
 * In a variant, the second member loses only the registration of the first one's new incarnation. None of its own votes
 * or entries is missing, so it cannot detect the loss. Old messages of the first member must still not count together
 * with new ones (core/raft/recovery/recovery.ts, counterexample 5).
 *
 * The faults are chosen so that recovery is always possible:
 *
 * - All members run for some seconds before the loss, so that the leader can tell each one what the others hold.
 *   Members that keep their state are not restarted until both others have asked them. One of them may be down.
 * - An old copy is older than that time, so the others know what it lacks. A younger copy is taken only from a member
 *   that no possible leader can reach. That lasts for less than an election timeout, so the member sends nothing in
 *   between.
 */
import { defaultMemberConfig, type Random } from "../../../core/index.ts";
import type { PlannedFault } from "../../plan/faults/faults.ts";
import { at } from "../../plan/faults/timeline.ts";
import { type GenerationContext, inMostSeeds } from "../../plan/scenario.ts";
import { between, oneOf, type Range, withProbability } from "../../random-values.ts";
import { scenario } from "../../search/authoring/define-scenario.ts";
import type { FaultClass } from "../../search/generate/sequence.ts";
import {
  badLinks,
  clogs,
  isolation,
  oneWayCuts,
  partitions,
  plainClasses,
  swarmOf,
  transfers,
} from "../../search/generate/swarm.ts";
import { standardWorkload } from "../../search/generate/workload/mix.ts";

const linkClasses: readonly FaultClass[] = [isolation, partitions, oneWayCuts, badLinks, clogs, transfers];

/** Time to elect a leader, to transfer leadership, and for the leader to tell all members what the others hold. */
const quietMs = 7_000;
/** Time for both members to ask what they lost, before members that are down restart and remember nothing. */
const askingMs = 1_500;

/**
 * The part of each member. The leader and its side are a quorum together with both members that lose state, but not
 * with one of them.
 */
interface Parts {
  readonly leader: string;
  readonly side: readonly string[];
  readonly first: string;
  readonly second: string;
  readonly rest: readonly string[];
}

interface LossContext {
  readonly random: Random;
  readonly context: GenerationContext;
  readonly parts: Parts;
  readonly fromMs: number;
}

/** Faults, and the time at which the last episode ends. */
interface TimedFaults {
  readonly faults: readonly PlannedFault[];
  readonly untilMs: number;
}

function faultsOf(context: GenerationContext): readonly PlannedFault[] {
  const random = context.random.fork("forgetting");
  const healMs = between(random, { min: 2_000, max: 5_000 });
  const fromMs = healMs + quietMs;
  const parts = assignParts(random.fork("cast"), context.members);
  const { first, second, leader } = parts;
  const { faults, untilMs } = generateLosses({ random, context, parts, fromMs });
  const calmMs = untilMs + askingMs + quietMs;
  return [
    ...swarmWithin(context, "before", { fromMs: 0, untilMs: healMs, classes: [...plainClasses, transfers] }),
    at(healMs).healAll(),
    at(healMs + between(random, { min: 2_000, max: 3_000 })).copyDisk(first, "first"),
    at(healMs + between(random, { min: 2_000, max: 3_000 })).copyDisk(second, "second"),
    at(fromMs - 2_500).transferLeader(leader),
    ...faults,
    at(untilMs).healNetwork(),
    at(untilMs + askingMs).healAll(),
    ...swarmWithin(context, "after", {
      fromMs: calmMs,
      untilMs: context.safetyMs,
      classes: [...plainClasses, transfers],
    }),
  ];
}

function assignParts(random: Random, members: readonly string[]): Parts {
  const left = [...members];
  const next = (): string => left.splice(random.below(left.length), 1)[0] ?? "";
  const [leader, first, second] = [next(), next(), next()];
  const side = [leader];
  while (side.length < Math.floor(members.length / 2) - 1) side.push(next());
  return { leader, side, first, second, rest: left };
}

function swarmWithin(
  context: GenerationContext,
  name: string,
  span: { readonly fromMs: number; readonly untilMs: number; readonly classes: readonly FaultClass[] },
): readonly PlannedFault[] {
  const random = context.random.fork(name);
  const safetyMs = span.untilMs - span.fromMs;
  return swarmOf(span.classes, { ...context, random, safetyMs }).map(({ atMs, fault }) => ({
    atMs: atMs + span.fromMs,
    fault,
  }));
}

function generateLosses(loss: LossContext): TimedFaults {
  const { random, context } = loss;
  // Two variants depend on who has registered what. With real processes that cannot be controlled.
  const exact = context.pace.hasExactTiming ? [registrationLost, registrationHalfLost] : [];
  return oneOf(random, [bothAtOnce, secondDuringRecovery, secondAfterRecovery, ...exact])(loss);
}

// ---- both members lose votes and entries ------------------------------------------------------------------------

const bothAtOnce = (loss: LossContext) => bothLose(loss, { min: 0, max: 199 }, 6_000);
const secondDuringRecovery = (loss: LossContext) => bothLose(loss, { min: 50, max: 2_000 }, 7_000);
const secondAfterRecovery = (loss: LossContext) => bothLose(loss, { min: 4_000, max: 7_000 }, 11_000);

/** In most runs links fail too, and in some a third member is down. @param gapMs time between the two losses */
function bothLose(loss: LossContext, gapMs: Range, lengthMs: number): TimedFaults {
  const { random, context, parts, fromMs } = loss;
  const secondMs = fromMs + between(random, gapMs);
  const untilMs = fromMs + lengthMs;
  const links = withProbability(random, 60)
    ? swarmWithin(context, "amid", { fromMs: fromMs - 300, untilMs, classes: linkClasses })
    : [];
  const down = withProbability(random, 30)
    ? [at(fromMs - random.below(300)).kill(oneOf(random, ["leader", parts.leader]))]
    : [];
  return {
    faults: [
      ...links,
      ...down,
      ...loseState(random.fork("first"), { victim: parts.first, label: "first", atMs: fromMs }),
      ...loseState(random.fork("second"), { victim: parts.second, label: "second", atMs: secondMs }),
    ],
    untilMs,
  };
}

/** `label` names the old copy of the victim's disk. */
type StateLoss = { readonly victim: string; readonly label: string; readonly atMs: number };

function loseState(random: Random, loss: StateLoss): readonly PlannedFault[] {
  const isSlow = withProbability(random, 50);
  return [stateLoss(random, loss), at(loss.atMs + 1 + random.below(isSlow ? 1_500 : 50)).restart(loss.victim)];
}

function stateLoss(random: Random, { victim, label, atMs }: StateLoss): PlannedFault {
  return oneOf(random, [at(atMs).rollBackDisk(label), at(atMs).wipeDisk(victim), at(atMs).damageLog(victim)]);
}

// ---- the first loses votes and entries, the second its registration ---------------------------------------------

/**
 * The first member and the leader's side acknowledge the leader's last entries, which is one acknowledgement too few.
 * All other members register the first one's new incarnation. The second then loses that registration, and only the
 * first member can tell it.
 */
function registrationLost(loss: LossContext): TimedFaults {
  const { random, parts, fromMs } = loss;
  const { side, first, second, rest } = parts;
  const backMs = fromMs + 202;
  const againMs = backMs + between(random, { min: 200, max: 400 });
  return {
    faults: [
      ...firstLosesState(loss),
      ...cutOnly(fromMs + 201, [
        [side, [first, second, ...rest]],
        [[second], rest],
      ]),
      at(backMs).restart(first),
      secondLosesState(loss, againMs),
      ...cutOnly(againMs + 1, [
        [side, [first, ...rest]],
        [[second], rest],
      ]),
      at(againMs + 2).restart(second),
    ],
    untilMs: againMs + between(random, { min: 2_500, max: 5_000 }),
  };
}

/**
 * The second member registers the first one before any other does. After losing the registration it reaches only
 * members that do not know of it.
 */
function registrationHalfLost(loss: LossContext): TimedFaults {
  const { random, parts, fromMs } = loss;
  const { side, first, second, rest } = parts;
  const backMs = fromMs + 202;
  const againMs = backMs + between(random, { min: 120, max: 300 });
  const partMs = againMs + between(random, { min: 100, max: 250 });
  return {
    faults: [
      ...firstLosesState(loss),
      ...cutOnly(fromMs + 201, [
        [side, [first, second, ...rest]],
        [rest, [first, second]],
      ]),
      at(backMs).restart(first),
      secondLosesState(loss, againMs),
      ...cutOnly(againMs + 1, [
        [side, rest],
        [[first], [...side, second, ...rest]],
        [[second], rest.slice(1)],
      ]),
      at(againMs + 2).restart(second),
      ...cutOnly(partMs, [
        [
          [...side, second],
          [first, ...rest],
        ],
      ]),
    ],
    untilMs: partMs + between(random, { min: 2_500, max: 5_000 }),
  };
}

/** No side has a quorum. The second member is copied while it receives no messages. Then the first one loses state. */
function firstLosesState({ random, parts, fromMs }: LossContext): readonly PlannedFault[] {
  return [
    at(fromMs).partition([...parts.side, parts.first], parts.rest),
    at(fromMs + between(random, { min: 100, max: 190 })).copyDisk(parts.second, "silent"),
    stateLoss(random.fork("first"), { victim: parts.first, label: "first", atMs: fromMs + 200 }),
  ];
}

/** In 70 % of the runs the second member loses only the registration. */
function secondLosesState({ random, parts }: LossContext, atMs: number): PlannedFault {
  if (withProbability(random, 70)) return at(atMs).rollBackDisk("silent");
  return stateLoss(random.fork("second"), { victim: parts.second, label: "second", atMs });
}

type Pair = readonly [readonly string[], readonly string[]];

/** Cuts exactly the links between the two sides of each pair, from this time on. */
function cutOnly(ms: number, pairs: readonly Pair[]): readonly PlannedFault[] {
  const cuts = pairs.flatMap(([some, others]) =>
    some.flatMap((from) =>
      others.flatMap((to) => [at(ms).cutOneWay({ from, to }), at(ms).cutOneWay({ from: to, to: from })]),
    ),
  );
  return [at(ms).healNetwork(), ...cuts];
}

const { appendsInFlightMax, appendsInFlightBytesMax } = defaultMemberConfig;

export default scenario({
  name: "two-forget-of-five",
  why: "Two members that lose state, at once or one after the other, lose nothing that was acknowledged.",
  reaches: ["recovery/completed"],
  // A member without data must not receive a long log with one entry a round trip.
  cluster: {
    voters: [5, 5, 7],
    config: { tickMs: 50, electionTicks: 20, appendsInFlightMax, appendsInFlightBytesMax },
  },
  workload: standardWorkload({ operationsPerSecond: 80, watchers: 1 }),
  faults: faultsOf,
  // A member that lost state needs more than a majority to recover. If a minority stayed broken, it could wait forever.
  healAllAtOnce: true,
  durationMs: { sim: 32_000, real: 36_000 },
  shortRun: inMostSeeds(32_000),
});
