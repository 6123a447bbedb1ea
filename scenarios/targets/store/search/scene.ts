/*
 * What the parts of one round know of it. They all aim at its outage, and know nothing of each other.
 */
import { snapshotNames } from "../../../disk/call-faults.ts";
import { isRole } from "../../../plan/faults/fault-fields.ts";
import type { PlannedFault } from "../../../plan/faults/faults.ts";
import { at } from "../../../plan/faults/timeline.ts";
import type { GenerationContext } from "../../../plan/scenario.ts";
import { between, oneOf, shuffled, someOf, upTo } from "../../../random-values.ts";
import { isCrash, type Outage, outageOf } from "../../../search/generate/outages.ts";
import type { Episode } from "../../../search/generate/sequence.ts";
import { anyMember } from "../../../search/generate/swarm.ts";
import type { OperationSource } from "../../../search/generate/workload/source.ts";
import type { Repertoire } from "./repertoire.ts";
import { newKeys, writes } from "./store-load.ts";
import type { Volley } from "./volleys.ts";

/** What all rounds of one run have in common. */
export interface Stage extends GenerationContext, Repertoire {
  /** The `failoverMs` of the store. Nearly all times are multiples of it. */
  readonly unitMs: number;
  /** The usual calls of this run. */
  readonly sources: readonly OperationSource[];
  readonly valueBytesMax: number;
  /** The store file has `isLeader`. */
  readonly knowsLeader: boolean;
  /** It has `compareAndSet`. */
  readonly canCompare: boolean;
  /** Only its reads can show that a write of a key has run twice. */
  readonly watchesPuts: boolean;
}

/** One round. Its episode is the time of its outage. */
export interface Scene extends Stage, Episode {
  /** The cluster is healthy from then until the outage. */
  readonly beginMs: number;
  readonly hasBacklog: boolean;
  /** The parts disturb further nodes only from then on, because a backlog needs a majority. */
  readonly freeMs: number;
  /** A name, "leader" or "all". */
  readonly victim: string;
}

/** The round lasts at least until then. */
export interface Wait {
  readonly waitsUntilMs: number;
}

/** What a part adds to its round. */
export type Step = PlannedFault | Volley | Wait;

/** Something that a round can have beside its outage. A round leaves it out if the store cannot have one of its faults. */
export interface Part {
  /** Its share of the rounds without a pattern. */
  readonly percent: number;
  /** It follows the other parts, and the earlier closing ones. So its `untilMs` is the end of their last fault or wait. */
  readonly isClosing?: true;
  readonly stepsOf: (scene: Scene) => readonly Step[];
}

/** Calls `make` so many times. */
export const several = <Item>(count: number, make: () => Item): Item[] => Array.from({ length: count }, make);

/** The victim, for a fault that takes only one node. */
export const oneVictim = (scene: Scene): string => (scene.victim === "all" ? anyMember(scene) : scene.victim);

/** Soon after the outage begins or its backlog ends, anywhere within the outage, at its end, or while the victim catches up. */
export function anyMomentMs({ random, freeMs, fromMs, untilMs, unitMs }: Scene): number {
  const firstMs = Math.max(fromMs, freeMs);
  return oneOf(random, [
    firstMs + upTo(random, unitMs, 8),
    between(random, { min: firstMs, max: untilMs }),
    untilMs,
    untilMs + upTo(random, unitMs, 8),
  ]);
}

/** A brief episode, or one that can cause an election. */
export const episodeFrom = (fromMs: number, { random, unitMs }: Scene): Episode => ({
  fromMs,
  untilMs: fromMs + oneOf(random, [upTo(random, unitMs, 8), between(random, { min: unitMs >> 1, max: 2 * unitMs })]),
});

/** The operations whose names suggest that they take a snapshot. */
export const snapshotOperationsOf = ({ operations }: Stage): string[] =>
  operations.filter((name) => snapshotNames.test(name));

/** Asks each of these nodes for a snapshot, if the store has such an operation. */
export const snapshotsAt = (stage: Stage, targets: readonly string[], ms: number): PlannedFault[] =>
  someOf(stage.random, snapshotOperationsOf(stage), 1).flatMap((name) =>
    targets.map((target) => at(ms).operation(target, name)),
  );

/** The check `majority` demands a write during an outage of this length. */
export const failoverOutageMs = (unitMs: number): number => (7 * unitMs) >> 1;

/** A copy of the volley for each node. Its client stays there, and so sees what a node answers while it is cut off. */
export const atEachNode = ({ members }: Stage, volley: Volley): Volley[] =>
  members.map((_, home) => ({ ...volley, home, stays: true }));

/** A plan does not know which node will have a role, so each node gets the volley then. */
export const atTarget = (stage: Stage, target: string, volley: Volley): Volley[] =>
  stage.members.includes(target)
    ? [{ ...volley, home: stage.members.indexOf(target), stays: true }]
    : atEachNode(stage, volley);

/** Writes that are in flight from about then on. An operation or an error of a disk may last only some milliseconds. */
export const writesAround = ({ random }: Stage, ms: number): Volley[] =>
  several(2, () => ({ fromMs: ms + random.below(8) - 3, calls: 2, sources: [newKeys(1), writes(1)] }));

/** Takes a node, the holder of a role, or "all" away for the episode. */
export function away({ members }: Stage, how: { by: Outage; target: string }, episode: Episode): PlannedFault[] {
  const { by, target } = how;
  if (target !== "all" && !isRole(target)) return outageOf(by, target, episode);
  const faults = (target === "all" ? members : [target]).flatMap((each) => outageOf(by, each, episode).slice(0, 1));
  // A role may belong to another node by the time of the repair.
  return [...faults, ...outageOf(by, "all", episode).slice(1)];
}

/** A crash and an immediate start. A run without crashes gets nothing. */
export const restartAt = (stage: Stage, target: string, fromMs: number): PlannedFault[] =>
  someOf(stage.random, stage.outages.filter(isCrash), 1).flatMap((by) =>
    away(stage, { by, target }, { fromMs, untilMs: fromMs + 1 }),
  );

/** Splits the other nodes in half. In a cluster of odd size, each half needs that node for a majority. */
export function sidesOf({ random, members }: Stage, pivot: string): [string[], string[]] {
  const others = shuffled(random, members).filter((name) => name !== pivot);
  return [others.slice(0, members.length >> 1), others.slice(members.length >> 1)];
}
