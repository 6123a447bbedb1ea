/*
 * Generates faults that wait for a message. A fault at a random time rarely falls into the few milliseconds between two
 * messages, and many bugs of clients need exactly that.
 *
 * A kind of moment is a side, a message and a call, such as "before the reply to a txn". Consecutive seeds take the kinds
 * in rotation, so each fault is tried at each kind before any pair is repeated. The rotation depends only on the number
 * of the seed, and a seed therefore has the same faults whichever seeds ran before it.
 *
 * Every third seed has only such faults, because others can keep a program from reaching a rare step. In many seeds,
 * breaks last only milliseconds and often come twice in a row, so that the second one interrupts the recovery from the
 * first.
 */
import type { Random } from "../../../../core/index.ts";
import { between, oneOf, withProbability } from "../../../random-values.ts";
import { type MessageMoment, momentCalls, type ProgramFault } from "../faults.ts";

export type MomentAction = "disconnect" | "cutOff" | "killProcess" | "pauseProcess";

/** All kinds of moments. */
export const momentKinds: readonly MessageMoment[] = [
  ...(["request", "reply"] as const).flatMap((message) => [
    ...momentCalls.map((call) => ({ before: message, call })),
    ...momentCalls.map((call) => ({ after: message, call })),
  ]),
  { before: "event", call: "watch" },
  { after: "event", call: "watch" },
];

/** This many consecutive seeds try each fault at each kind once. It is coprime to the number of calls. */
export const rotationSeeds = 17;

const actionTable: {
  readonly [Action in MomentAction]: {
    /** Its place in the rotation. Two faults of one seed then wait for different kinds. */
    readonly offset: number;
    /** Bounds of its duration. A stall must often outlast a lease; a break does its harm at once. */
    readonly boundsMs: readonly [number, ...number[]];
    /** The share of the seeds in which it is always brief. One long fault can last as long as a short program. */
    readonly briefPercent: number;
  };
} = {
  disconnect: { offset: 0, boundsMs: [10, 1_000, 8_000], briefPercent: 70 },
  cutOff: { offset: 4, boundsMs: [1_000, 4_000, 8_000, 16_000], briefPercent: 0 },
  killProcess: { offset: 9, boundsMs: [10, 1_000, 1_000, 8_000], briefPercent: 30 },
  pauseProcess: { offset: 13, boundsMs: [4_000, 8_000, 16_000, 24_000], briefPercent: 0 },
};

const briefMs = 10;
/** The first uses of a call each get a fault of their own, so that a rare use is not hidden by a frequent one. */
const usesMax = 4;
/** Further faults wait from a time below each of these bounds, because the length of the program is unknown. */
const startBoundsMs = [500, 3_000, 8_000, 20_000, 60_000, 300_000];

interface Generation {
  readonly seed: number;
  readonly actions: readonly MomentAction[];
  /** All faults are repaired by this time. */
  readonly untilMs: number;
}

/** Most of these faults are never made, because a program uses few kinds of calls. */
export function generateMomentFaults(random: Random, { seed, actions, untilMs }: Generation): ProgramFault[] {
  return [...new Set(actions)].flatMap((action) => {
    const turn = ((seed % rotationSeeds) + actionTable[action].offset) % rotationSeeds;
    const kinds = momentKinds.filter((_kind, position) => position % rotationSeeds === turn);
    const own = random.fork(action);
    const isBrief = withProbability(random.fork(`brief/${action}`), actionTable[action].briefPercent);
    return kinds.flatMap((kind) => faultsAt(own, kind, { action, isBrief, untilMs }));
  });
}

interface Series {
  readonly action: MomentAction;
  readonly isBrief: boolean;
  readonly untilMs: number;
}

function faultsAt(random: Random, kind: MessageMoment, { action, isBrief, untilMs }: Series): ProgramFault[] {
  const fault: ProgramFault["fault"] =
    action === "disconnect" || action === "cutOff"
      ? { fault: action, client: "self" }
      : { fault: action, process: "self" };
  const planned = (atMs: number, when: MessageMoment): ProgramFault[] => {
    const boundMs = isBrief ? briefMs : oneOf(random, actionTable[action].boundsMs);
    const leftMs = untilMs - atMs;
    const forMs = Math.min(between(random, { min: boundMs >> 1, max: boundMs }), Math.floor(leftMs * 0.75));
    const count = oneOf(random, [1, 1, 1, between(random, { min: 2, max: 5 })]);
    if (forMs < 1) return [];
    const first = { atMs, fault, forMs, when: { ...when, count, withinMs: leftMs - forMs, alone: true } };
    // A message causes at most one fault, so the copy interrupts the recovery from the first at the next such message.
    return isBrief && withProbability(random, 50) ? [first, { ...first }] : [first];
  };
  return [
    ...Array.from({ length: usesMax }, (_none, use) => planned(0, { ...kind, use })).flat(),
    ...startBoundsMs.flatMap((max) => planned(between(random, { min: max >> 2, max }), kind)),
  ];
}
