/*
 * The calls that suit the faults of one moment. Each aim looks for another kind of bug.
 */
import { electionMsOf } from "../../generate/sequence.ts";
import { gets } from "../../generate/workload/register.ts";
import { keyNames } from "../../generate/workload/source.ts";
import { type FaultName, isRepair, type PlannedFault, repairOf } from "../../plan/faults.ts";
import type { GenerationContext } from "../../plan/scenario.ts";
import { between, oneOf, someOf, upTo, withProbability } from "../../random-values.ts";
import { type LoadShape, largeWrites, newKeys, writes } from "./store-load.ts";
import type { Volley } from "./volleys.ts";

/** Chooses the volleys for the faults of one moment, and for the time until the next one. */
export type Aim = (moment: Moment, context: GenerationContext, shape: LoadShape) => readonly Volley[];

/** The faults of a plan that have the same time. */
export interface Moment {
  readonly atMs: number;
  readonly nextMs: number;
  readonly faults: readonly PlannedFault[];
  /** Set if one of them takes a node away for an election or longer. Its target may be a role. */
  readonly absence?: { readonly target: string; readonly untilMs: number } | undefined;
}

const outages: readonly FaultName[] = ["kill", "terminate", "pause", "isolate", "clogLinks"];

/** Lasting faults begin with the run, and have no moment. Calls would use up the syncs for which an outage waits. */
export function momentsOf(context: GenerationContext): Moment[] {
  const { faults: all = [], safetyMs } = context;
  const awaitsSync = ({ fault }: PlannedFault): boolean =>
    fault.fault === "interrupt" && fault.after === "synced" && fault.by !== "failDisk";
  const planned = all.filter((it) => !awaitsSync(it));
  const absencesOf = ({ atMs, fault }: PlannedFault) => {
    if (!outages.includes(fault.fault) || !("target" in fault)) return [];
    const untilMs = all.find((it) => it.atMs > atMs && it.fault.fault === repairOf(fault)?.fault)?.atMs ?? safetyMs;
    return untilMs - atMs < electionMsOf(context) ? [] : [{ target: fault.target, untilMs }];
  };
  const timesMs = [...new Set(planned.map(({ atMs }) => atMs))].filter((ms) => ms > 0);
  return timesMs.map((atMs, position) => {
    const faults = planned.filter((it) => it.atMs === atMs);
    return { atMs, nextMs: timesMs[position + 1] ?? safetyMs, faults, absence: faults.flatMap(absencesOf)[0] };
  });
}

export const several = <Item>(count: number, make: () => Item): Item[] => Array.from({ length: count }, make);

const atEachNode = ({ members }: GenerationContext, volley: Volley): Volley[] =>
  members.map((_, home) => ({ ...volley, home, stays: true }));

/** Calls that are in flight together when the fault comes, or soon after it. */
export const around: Aim = ({ atMs }, context, { sources }) => {
  const { random } = context;
  const fromMs = atMs + oneOf(random, [-upTo(random, 8), upTo(random, 32), upTo(random, electionMsOf(context))]);
  return several(oneOf(random, [1, 1, 3]), () => ({ fromMs, calls: oneOf(random, [1, 2]), sources }));
};

const needsWrites = ({ fault }: PlannedFault): boolean =>
  fault.fault === "interrupt" ? fault.by === "failDisk" : ["operation", "failSync", "failFile"].includes(fault.fault);

/** An operation takes a few milliseconds, and only a write meets an error of the disk. No later write hides a new key. */
export const meetingWrites: Aim = ({ atMs, faults }, { random }) =>
  faults.some(needsWrites)
    ? several(3, () => ({ fromMs: atMs + upTo(random, 8) - 2, calls: 2, sources: [newKeys(1), writes(1)] }))
    : [];

/**
 * A write at each node as a fault begins, of which a deposed leader may keep one. Another write follows when the others
 * have had time for an election. No later write hides the loss of these new keys. At times the deposed leader gets more
 * writes than its successor.
 */
export const eachSide: Aim = ({ atMs, nextMs, faults }, context) => {
  const { random } = context;
  if (faults.every(({ fault }) => isRepair(fault))) return [];
  const fromMs = atMs + oneOf(random, [-upTo(random, 8), 1 + upTo(random, 32), 1 + upTo(random, 32)]);
  const early = atEachNode(context, { fromMs, calls: 1, sources: [newKeys(1)] });
  if (nextMs - atMs < electionMsOf(context) >> 1) return early;
  const more = several(withProbability(random, 15) ? 4 : 0, () =>
    atEachNode(context, { fromMs, calls: 1, sources: [writes(1)] }),
  );
  const lateMs = nextMs - upTo(random, (nextMs - atMs) >> 2);
  return [...early, ...more.flat(), ...someOf(random, early, 2).map((volley) => ({ ...volley, fromMs: lateMs }))];
};

/** Writes that follow each other, so that one of them waits for its sync when a node crashes. */
export const committing: Aim = ({ atMs, faults }, { random }) =>
  faults.some(({ fault }) => fault.fault === "kill")
    ? several(2, () => ({
        fromMs: atMs - between(random, { min: 10, max: 40 }),
        calls: 3,
        sources: [newKeys(1), writes(1)],
      }))
    : [];

/** A few calls that a node misses. */
export const missed: Aim = ({ atMs, nextMs }, context, { sources }) => {
  const { random } = context;
  if (nextMs - atMs < electionMsOf(context) >> 1) return [];
  const fromMs = between(random, { min: atMs, max: (atMs + nextMs) >> 1 });
  return [{ fromMs, untilMs: nextMs, calls: upTo(random, 8), sources }];
};

/**
 * So many writes that the other nodes may cut their logs while one is away. That node is at work when it goes, and more
 * writes come while it catches up. A node that the fault names also gets writes, which it keeps if it was the leader.
 */
export const backlog: Aim = ({ atMs, absence }, context) => {
  if (absence === undefined) return [];
  const [{ random, members }, { untilMs: backMs }, electionMs] = [context, absence, electionMsOf(context)];
  const [away, calls, sources] = [
    members.indexOf(absence.target),
    oneOf(random, [12, 24, 40]),
    [writes(6), newKeys(1)],
  ];
  const beside = (offset: number) => ({ sources, home: (Math.max(0, away) + offset) % members.length });
  // These follow the election, and leave time for the timer of a snapshot.
  const fromMs = atMs + Math.min(electionMs, (backMs - atMs) >> 1);
  const whileAway = { fromMs, untilMs: fromMs + (electionMs >> 2), calls: calls >> 1 };
  const caughtUpMs = backMs + upTo(random, 3 * electionMs, electionMs >> 2);
  const kept = away < 0 ? 0 : oneOf(random, [0, 0, 2, calls]);
  return [
    { fromMs: atMs - 120, untilMs: atMs, calls: 4, sources },
    ...several(kept, (): Volley => ({ fromMs: atMs + 1, calls: 1, sources, home: away, stays: true })),
    { ...beside(1), ...whileAway },
    { ...beside(members.length - 1), ...whileAway },
    { ...beside(1), fromMs: backMs, untilMs: caughtUpMs, calls: oneOf(random, [2, 6, calls]) },
  ];
};

/** A write, and then a read at each node, before the next fault can cure a node that has old data. */
export const compared: Aim = ({ atMs, nextMs }, context, shape) =>
  nextMs - atMs < 100 ? [] : readsAt(between(context.random, { min: atMs + 80, max: nextMs - 20 }), context, shape);

/** The same just before a repair. The node that returns may handle the read before it learns of the write. */
export const beforeRepair: Aim = ({ atMs, faults }, context, shape) =>
  faults.some(({ fault }) => isRepair(fault)) ? readsAt(atMs - upTo(context.random, 16), context, shape) : [];

/** Two nodes get a write first, because one of them may be away. */
function readsAt(fromMs: number, context: GenerationContext, { keys }: LoadShape): Volley[] {
  const { random } = context;
  const one = { calls: 1, key: oneOf(random, keyNames(keys)) };
  const write = { ...one, fromMs: fromMs - between(random, { min: 60, max: 200 }), sources: [writes(1)] };
  return [
    ...someOf(random, atEachNode(context, write), 2),
    ...atEachNode(context, { ...one, fromMs, sources: [gets(1)] }),
  ];
}

/** Calls just after a node has logged a change. A new leader, for example, may answer wrongly for a few milliseconds. */
export const afterNews: Aim = ({ atMs, nextMs }, context, { sources }) => {
  const { random } = context;
  if (nextMs - atMs < electionMsOf(context) >> 2) return [];
  const volley = {
    fromMs: atMs,
    calls: oneOf(random, [3, 6]),
    sources: withProbability(random, 70) ? [gets(1)] : sources,
  };
  // Without a write just before the fault, an old state would give the right answer too.
  const written = { fromMs: atMs - upTo(random, 128, 16), untilMs: atMs, calls: 3, sources: [writes(1)] };
  return [written, ...atEachNode(context, { ...volley, followsLog: true })];
};

/** Fills windows, batches and queues, and makes megabytes of state if the store takes large values. */
export const flood: Aim = ({ atMs }, { random }, { valueBytesMax = 1_024 }) => {
  const fromMs = atMs + oneOf(random, [-upTo(random, 64), upTo(random, 512)]);
  const sources = [largeWrites(1, Math.min(valueBytesMax, oneOf(random, [100, 16_000, 16_000])))];
  return several(between(random, { min: 150, max: 300 }), () => ({ fromMs, calls: 1, sources }));
};
