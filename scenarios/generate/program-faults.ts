/*
 * The faults of a program under test, and their generation. A fault and its repair are one item, so that shrinking
 * removes both.
 *
 * The length of a program is not known beforehand: fifty calls end within a second, and an election runs for minutes.
 * The first fault of each kind therefore comes after milliseconds in some seeds and after seconds in others, and faults
 * grow longer with the time, until they outlast long leases. Each seed uses a subset of the kinds, because one kind can
 * hide another (Groce et al., "Swarm testing", 2012).
 */
import type { Random } from "../../core/index.ts";
import { type Fault, faultTable } from "../plan/faults.ts";
import { between, oneOf, someOf, withProbability } from "../random-values.ts";

export const clientFaultNames = ["cutOff", "disconnect", "loseReply"] as const;

export interface ClientFault {
  /**
   * `cutOff`: messages between the client and all members are held without an error, and arrive after the repair.
   * `disconnect`: the connections of the client break, and new ones are refused until the repair.
   * `loseReply`: the next unary call of the client is carried out, but its connection breaks before the reply.
   */
  readonly fault: (typeof clientFaultNames)[number];
  /** The name given to `connect`, or a position among the clients, modulo their number. */
  readonly client: string | number;
}

export interface ProgramFault {
  /** Time since the start of the program. */
  readonly atMs: number;
  /** `compact`: an operator compacts at the current revision. */
  readonly fault: Fault | ClientFault | { readonly fault: "compact" };
  /** Time until the repair. Absent: the fault stays. */
  readonly forMs?: number;
}

export const isMemberFault = (fault: ProgramFault["fault"]): fault is Fault =>
  !("client" in fault) && fault.fault !== "compact";

/** Whether the fault ends by a repair that needs no target: a role may have moved to another member by then. */
export function mayHaveDuration(fault: ProgramFault["fault"]): boolean {
  if (!isMemberFault(fault)) return fault.fault === "cutOff" || fault.fault === "disconnect";
  const { repair } = faultTable[fault.fault];
  return repair !== undefined && repair !== "mendDisk";
}

export const programFaultKinds = ["partitions", "crashes", "pauses", "lostReplies", "compactions"] as const;
export type ProgramFaultKind = (typeof programFaultKinds)[number];

/** A sequence of faults that do not overlap. Faults of different tracks do. */
interface Track {
  readonly name: string;
  readonly kind: ProgramFaultKind;
  /** The share of the seeds that use it. The cluster hides most faults of members, and none of the others. */
  readonly percent: number;
  readonly next: (random: Random, members: readonly string[]) => ProgramFault["fault"];
}

/** 840 is a multiple of 1 to 8, so each of that many clients is equally likely. */
const anyClient = (random: Random): number => random.below(840);
const anyMember = (random: Random, members: readonly string[]): string =>
  withProbability(random, 50) ? "leader" : oneOf(random, ["leader", ...members]);

export const tracks: readonly Track[] = [
  { name: "members", kind: "partitions", percent: 50, next: partitionOf },
  {
    name: "clients",
    kind: "partitions",
    percent: 85,
    next: (random) => ({ fault: oneOf(random, ["cutOff", "disconnect"]), client: anyClient(random) }),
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
    kind: "pauses",
    percent: 50,
    next: (random, members) => ({ fault: "pause", target: anyMember(random, members) }),
  },
  {
    name: "replies",
    kind: "lostReplies",
    percent: 60,
    next: (random) => ({ fault: "loseReply", client: anyClient(random) }),
  },
  { name: "compactions", kind: "compactions", percent: 75, next: () => ({ fault: "compact" }) },
];

function partitionOf(random: Random, members: readonly string[]): Fault {
  const minority = someOf(random, members, members.length >> 1);
  const majority = members.filter((member) => !minority.includes(member));
  const isolate: Fault = { fault: "isolate", target: anyMember(random, members) };
  const [[from], [to]] = [minority, someOf(random, majority, 1)];
  if (from === undefined || to === undefined) return isolate;
  const groups = [minority, majority];
  return oneOf<Fault>(random, [isolate, isolate, { fault: "partition", groups }, { fault: "cutOneWay", from, to }]);
}

interface Generation {
  readonly kinds: readonly ProgramFaultKind[];
  readonly members: readonly string[];
  /** All faults are repaired by this time. */
  readonly untilMs: number;
}

/** Returns faults in the order of time. */
export function generateProgramFaults(random: Random, generation: Generation): ProgramFault[] {
  const wanted = tracks.filter(({ kind }) => generation.kinds.includes(kind));
  const subset = wanted.filter(({ name, percent }) => withProbability(random.fork(`uses/${name}`), percent));
  return (subset.length > 0 ? subset : wanted)
    .flatMap((track) => faultsOfTrack(track, random.fork(track.name), generation))
    .sort((a, b) => a.atMs - b.atMs);
}

function faultsOfTrack(track: Track, random: Random, { members, untilMs }: Generation): ProgramFault[] {
  const faults: ProgramFault[] = [];
  let atMs = between(random, { min: 1, max: Math.min(oneOf(random, [40, 400, 4_000]), untilMs - 1) });
  const sparseness = oneOf(random, [1, 4, 10]);
  let quietMs = atMs;
  while (atMs < untilMs) {
    const fault = track.next(random, members);
    const forMs = mayHaveDuration(fault) ? Math.min(durationMs(random, fault, quietMs), untilMs - atMs) : 0;
    faults.push(forMs === 0 ? { atMs, fault } : { atMs, fault, forMs });
    // The program must recover and make progress. Faults of members stop all clients, so they are further apart.
    const spreadMs = isMemberFault(fault) ? 4_000 * sparseness : Math.min(100 + 2 * atMs, 3_000);
    const gapMs = forMs + between(random, { min: 1, max: spreadMs + (atMs >> 3) });
    quietMs += gapMs;
    atMs += forMs + gapMs;
  }
  return faults;
}

/**
 * Faults of members are mostly about as long as an election: while a cluster is down, the program does nothing new.
 * Faults of a client must outlast its lease, while other clients go on. They grow with the time in which the client
 * could work, because at first it holds nothing.
 *
 * @param quietMs time without a fault of this track so far
 */
function durationMs(random: Random, fault: ProgramFault["fault"], quietMs: number): number {
  const longMs = 12_000 + quietMs;
  const ofClientMs = withProbability(random, 10) ? longMs : Math.min(300 + 3 * quietMs, longMs);
  const max = "client" in fault ? ofClientMs : oneOf(random, [100, 500, 2_500, 4_000 + (quietMs >> 1)]);
  return between(random, { min: max >> 2, max });
}
