/*
 * Generates the faults of a program under test.
 *
 * The length of a program is not known beforehand: fifty calls end within a second, and an election runs for minutes.
 * The first fault of each kind therefore comes after milliseconds in some seeds and after seconds in others, and faults
 * grow longer with the time, until they outlast long leases. Each seed uses a subset of the kinds, because one kind can
 * hide another (Groce et al., "Swarm testing", 2012).
 */

import type { Random } from "../../../../core/index.ts";
import { possibleKinds } from "../../../plan/faults/counted-faults.ts";
import { type FaultMenu, kindsNamed, type NameIn } from "../../../plan/faults/fault-names.ts";
import type { Fault } from "../../../plan/faults/faults.ts";
import type { CountedKind } from "../../../plan/faults/kinds.ts";
import { allKinds } from "../../../plan/faults/kinds.ts";
import { profiles } from "../../../plan/profile.ts";
import { between, oneOf, someOf, withProbability } from "../../../random-values.ts";
import { classesOfKind, classMenu } from "../../../search/generate/fault-classes.ts";
import { sitesOf } from "../../../search/generate/host-faults.ts";
import { type FaultClass, sequence } from "../../../search/generate/sequence.ts";
import { isMemberFault, mayHaveDuration, type ProgramFault } from "../faults.ts";
import { faultsOfClass } from "./class-faults.ts";
import { generateMomentFaults, type MomentAction } from "./moment-faults.ts";

/** A kind of fault that `simulate` and `faultline run` generate from the seed. */
export type ProgramFaultKind = NameIn<"program">;

/** The default of `faultPlan()`. Each seed with timed faults has some of these, if they are selected. */
export const basicFaultKinds = ["partitions", "crashes", "pause", "lostReply", "compact"] as const;
/** The meaning of "all". A further kind could fail the correct programs of users. */
export const programFaultKinds: readonly ProgramFaultKind[] = [
  ...basicFaultKinds,
  ...([
    "criticalMoments",
    "killProcess",
    "pauseProcess",
    "clockJumps",
    "slowClient",
    "slowDisk",
    "stallProcess",
  ] as const),
];

/** The names that select a mixture of kinds with random streams of its own. */
const mixtures: readonly string[] = ["partitions", "crashes", "clockJumps", "criticalMoments"];

/** Replaces each alias that is no mixture by its kinds, which select the tracks. */
export const selectorsOf = (names: readonly ProgramFaultKind[]): ProgramFaultKind[] =>
  names.flatMap((name) => (mixtures.includes(name) ? name : kindsNamed(name, "program")));

/** A sequence of faults that do not overlap. Faults of different tracks do. */
export type Track = {
  readonly name: string;
  readonly kind: ProgramFaultKind;
  /** The share of the seeds that use it. The cluster hides most faults of members, and none of the others. */
  readonly percent: number;
} & (
  | { readonly next: (random: Random, members: readonly string[]) => ProgramFault["fault"] }
  | { readonly faultClass: FaultClass }
);

/** A position among the clients or processes. 840 is a multiple of 1 to 8, so each of that many is equally likely. */
const anyPosition = (random: Random): number => random.below(840);
const anyMember = (random: Random, members: readonly string[]): string =>
  withProbability(random, 50) ? "leader" : oneOf(random, ["leader", ...members]);

const movedClock = (random: Random, sign: number): ProgramFault["fault"] => ({
  fault: "moveClock",
  process: anyPosition(random),
  byMs: sign * upTo(random, [2_000, 20_000, 120_000]),
});

const ownTracks: readonly Track[] = [
  { name: "members", kind: "partitions", percent: 50, next: partitionOf },
  {
    name: "clients",
    kind: "partitions",
    percent: 85,
    next: (random) => ({ fault: oneOf(random, ["cutOff", "disconnect"]), client: anyPosition(random) }),
  },
  {
    name: "crashes",
    kind: "crashes",
    percent: 50,
    next(random, members) {
      const powerLoss = withProbability(random, 30);
      if (withProbability(random, 15)) return { fault: "killAll", powerLoss };
      return { fault: "kill", target: anyMember(random, members), powerLoss };
    },
  },
  {
    name: "pauses",
    kind: "pause",
    percent: 50,
    next: (random, members) => ({ fault: "pause", target: anyMember(random, members) }),
  },
  {
    name: "replies",
    kind: "lostReply",
    percent: 60,
    next: (random) => ({ fault: "loseReply", client: anyPosition(random) }),
  },
  { name: "compactions", kind: "compact", percent: 75, next: () => ({ fault: "compact" }) },
  {
    name: "process crashes",
    kind: "killProcess",
    percent: 50,
    next: (random) => ({ fault: "killProcess", process: anyPosition(random) }),
  },
  {
    name: "process pauses",
    kind: "pauseProcess",
    percent: 50,
    next: (random) => ({ fault: "pauseProcess", process: anyPosition(random) }),
  },
  {
    name: "clocks",
    kind: "clockJumps",
    percent: 25,
    next: (random) => ({
      fault: "moveClock",
      process: anyPosition(random),
      byMs: oneOf(random, [-1, 1]) * upTo(random, [2_000, 20_000, 120_000]),
    }),
  },
  {
    name: "slow clients",
    kind: "slowClient",
    percent: 25,
    next: (random) => ({ fault: "slowClient", client: anyPosition(random), byMs: upTo(random, [50, 400, 2_000]) }),
  },
  {
    name: "slow disks",
    kind: "slowDisk",
    percent: 15,
    next: (random, members) => ({
      fault: "slowDisk",
      target: members[random.below(members.length)] ?? "leader",
      byMs: upTo(random, [50, 400, 2_000]),
    }),
  },
  ...(["cutOff", "disconnect"] as const).map(
    (kind): Track => ({
      name: kind,
      kind,
      percent: 85,
      next: (random) => ({ fault: kind, client: anyPosition(random) }),
    }),
  ),
  { name: "clocks ahead", kind: "clockAhead", percent: 50, next: (random) => movedClock(random, 1) },
  { name: "clocks back", kind: "clockBack", percent: 50, next: (random) => movedClock(random, -1) },
];

const simulated = possibleKinds(profiles.sim, () => true);
/** A test with only these kinds would make no fault on Faultline's simulated core. It makes a failed write as a failed sync. */
const unsimulated = classMenu.kinds.filter((kind) => !simulated.includes(kind) && kind !== "failedWrite");

export const tracksOfClasses = (kind: CountedKind): Track[] =>
  classesOfKind(kind).map((faultClass) => ({ name: `class/${faultClass.name}`, kind, percent: 50, faultClass }));

/**
 * In the simulated core, a jump also moves the timers of leases, which a real member's clock never does. The checks of the
 * store allow for that, but a correct program would fail. So only a plan without clients has these tracks.
 */
export const memberClockTracks: readonly Track[] = (["clockAhead", "clockBack"] as const).flatMap(tracksOfClasses);

/** The members get their other kinds as in a scenario. */
const classTracks: readonly Track[] = classMenu.kinds
  .filter((kind) => !unsimulated.includes(kind) && !ownTracks.some((track) => track.kind === kind))
  .flatMap(tracksOfClasses);

/** The tracks whose faults come at random times. */
export const tracks: readonly Track[] = [...ownTracks, ...classTracks];

/** It is apart from `tracks`, because a calm seed has it too, and `faultPlan()` lacks it. */
const stallTrack: Track = {
  name: "stalls",
  kind: "stallProcess",
  percent: 50,
  next(random) {
    const byMs = upTo(random, [10, 100, 1_000]);
    const restMs = byMs * oneOf(random, [0, 4, 16]);
    return {
      fault: "stallProcess",
      process: anyPosition(random),
      ...sitesOf(random, oneOf(random, [1, 2, 4])),
      byMs,
      restMs,
    };
  },
};

/** The faults that `simulate` and `--faults` can name. */
export const programMenu: FaultMenu = {
  place: "program",
  whyNot: (kind) =>
    unsimulated.includes(kind)
      ? "Faultline's simulated core lacks it, so plan it at a fixed time, on a target that has it"
      : classMenu.whyNot(kind),
  kinds: allKinds.filter((kind) => [...tracks, stallTrack].some((track) => track.kind === kind)),
};

/** The faults that a kind also makes at messages. */
const momentActions: { readonly [Kind in ProgramFaultKind]?: readonly MomentAction[] } = {
  criticalMoments: ["disconnect", "cutOff"],
  killProcess: ["killProcess"],
  pauseProcess: ["pauseProcess"],
};

/** Returns a number near one of these bounds. */
function upTo(random: Random, bounds: readonly [number, ...number[]]): number {
  const max = oneOf(random, bounds);
  return between(random, { min: max >> 2, max });
}

function partitionOf(random: Random, members: readonly string[]): Fault {
  const minority = someOf(random, members, members.length >> 1);
  const majority = members.filter((member) => !minority.includes(member));
  const isolate: Fault = { fault: "isolate", target: anyMember(random, members) };
  const [[from], [to]] = [minority, someOf(random, majority, 1)];
  if (from === undefined || to === undefined) return isolate;
  const groups = [minority, majority];
  return oneOf<Fault>(random, [isolate, isolate, { fault: "partition", groups }, { fault: "cutOneWay", from, to }]);
}

/** So often a seed has only faults that wait for a message: other faults can keep a program from a rare step. */
const calmEvery = 3;

interface Generation {
  readonly seed: number;
  readonly kinds: readonly ProgramFaultKind[];
  readonly members: readonly string[];
  /** All faults are repaired by this time. */
  readonly untilMs: number;
  /** The user's own faults. */
  readonly planned?: readonly ProgramFault[];
  /** True: a calm seed also has its timed faults. The positions in `FAULTLINE_SEED` refer to this list. */
  readonly isComplete?: boolean;
}

/** Returns the plan of a seed: the user's faults and those of the basic kinds in the order of time, then the others. */
export function generateProgramFaults(random: Random, generation: Generation): ProgramFault[] {
  const { seed, untilMs, planned = [] } = generation;
  const kinds = selectorsOf(generation.kinds);
  const isBasic = ({ kind }: Track): boolean => basicFaultKinds.some((basic) => basic === kind);
  const isUsed = ({ name, percent }: Track): boolean => withProbability(random.fork(`uses/${name}`), percent);
  const faultsOf = (some: readonly Track[]): ProgramFault[] =>
    some.flatMap((track) => faultsOfTrack(track, random.fork(track.name), generation));
  const wanted = tracks.filter(({ kind }) => kinds.includes(kind));
  const [basic, further] = [wanted.filter(isBasic), wanted.filter((track) => !isBasic(track))];
  const [usedBasic, usedFurther] = [basic.filter(isUsed), further.filter(isUsed)];
  const actions = kinds.flatMap((kind) => momentActions[kind] ?? []);
  const atMoments = generateMomentFaults(random.fork("moments"), { seed, actions, untilMs });
  const isCalm = actions.length > 0 && seed % calmEvery === 0 && generation.isComplete !== true;
  const hasStalls = kinds.includes("stallProcess") && (kinds.length === 1 || isUsed(stallTrack));
  const last = [...atMoments, ...faultsOf(hasStalls ? [stallTrack] : [])];
  if (isCalm) return [...planned, ...last];
  // A seed must have some faults. If its subset is empty, it uses all tracks.
  const needsAll = basic.length === 0 && usedFurther.length === 0 && actions.length === 0;
  return [
    ...[...planned, ...faultsOf(usedBasic.length > 0 ? usedBasic : basic)].sort((a, b) => a.atMs - b.atMs),
    ...faultsOf(needsAll ? further : usedFurther),
    ...last,
  ];
}

/** It gives the episode of a class the length and the distance of the other faults of members. */
const anyMemberFault: Fault = { fault: "killAll", powerLoss: false };

function faultsOfTrack(track: Track, random: Random, { members, untilMs }: Generation): ProgramFault[] {
  const firstMs = between(random, { min: 1, max: Math.min(oneOf(random, [40, 400, 4_000]), untilMs - 1) });
  const sparseness = oneOf(random, [1, 4, 10]);
  let quietMs = firstMs;
  return sequence({
    firstMs,
    endMs: untilMs,
    fill: ({ fromMs: atMs }) => {
      const fault = "next" in track ? track.next(random, members) : anyMemberFault;
      const forMs = mayHaveDuration(fault) ? Math.min(durationMs(random, fault, quietMs), untilMs - atMs) : 0;
      // The program must recover and make progress. Faults of members stop all clients, so they are further apart.
      const spreadMs = isMemberFault(fault) ? 4_000 * sparseness : Math.min(100 + 2 * atMs, 3_000);
      const gapMs = forMs + between(random, { min: 1, max: spreadMs + (atMs >> 3) });
      quietMs += gapMs;
      const items =
        "faultClass" in track
          ? faultsOfClass(track.faultClass, { fromMs: atMs, untilMs: atMs + forMs }, { random, members })
          : [forMs === 0 ? { atMs, fault } : { atMs, fault, forMs }];
      return { items, nextMs: atMs + forMs + gapMs };
    },
  });
}

/**
 * Faults of members are mostly about as long as an election: while a cluster is down, the program does nothing new.
 * A killed process is down about as long. Other faults of a client or process must outlast its lease, while the others
 * go on. They grow with the time in which the client could work, because at first it holds nothing.
 *
 * @param quietMs time without a fault of this track so far
 */
function durationMs(random: Random, fault: ProgramFault["fault"], quietMs: number): number {
  const longMs = 12_000 + quietMs;
  const ofClientMs = withProbability(random, 10) ? longMs : Math.min(300 + 3 * quietMs, longMs);
  const isLikeClient = !isMemberFault(fault) && fault.fault !== "killProcess";
  const max = isLikeClient ? ofClientMs : oneOf(random, [100, 500, 2_500, 4_000 + (quietMs >> 1)]);
  return between(random, { min: max >> 2, max });
}
