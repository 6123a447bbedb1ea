/*
 * The kinds of random faults that users select by name.
 */

import { type FaultClass, repeatFault } from "../generate/sequence.ts";
import * as swarm from "../generate/swarm.ts";
import type { PlannedFault } from "../plan/faults.ts";
import type { GenerationContext } from "../plan/scenario.ts";
import { listOf, objectOf, oneOfTexts, requireShape, wholeNumber } from "../shape.ts";

const faultKinds = {
  partitions: [swarm.isolation, swarm.partitions],
  crashes: [swarm.kills],
  pauses: [swarm.pauses],
  powerLosses: [swarm.powerLosses],
  oneWayCuts: [swarm.oneWayCuts],
  badLinks: [swarm.badLinks],
  cloggedLinks: [swarm.clogs],
  slowDisks: [swarm.slowDisks],
  fullDisks: [swarm.fullDisks],
  failedSyncs: [swarm.failedSyncs],
  leaderTransfers: [swarm.transfers],
} as const;

/** A class of faults that `faults()` repeats at random times, each with its repair. */
export type FaultKind = keyof typeof faultKinds;
/** Plans the faults of one seed. It takes its random numbers from the context. */
export type FaultGenerator = (context: GenerationContext) => readonly PlannedFault[];

/** @throws TypeError for an unknown kind or an empty list */
function classesOfKinds(kinds: readonly FaultKind[]): readonly FaultClass[] {
  const known = Object.keys(faultKinds);
  requireShape(listOf(oneOfTexts(known)), kinds, "faults");
  if (kinds.length === 0) throw new TypeError(`faults: the list is empty; name some of ${known.join(", ")}`);
  return [...new Set(kinds)].flatMap((kind) => faultKinds[kind]);
}

const asRandom = (planned: PlannedFault): PlannedFault => ({ ...planned, isRandom: true });

const meanMs = wholeNumber({ min: 1, max: 86_400_000 });

/**
 * Generates faults at random times, each with its repair: `faults(["partitions", "crashes"])`.
 *
 * @param timing mean time between two faults of a kind, and their mean length. Without it, each seed selects some of
 * the kinds and their timing.
 */
export function faults(
  kinds: readonly FaultKind[],
  timing?: { readonly quietMs: number; readonly lengthMs: number },
): FaultGenerator {
  const classes = classesOfKinds(kinds);
  if (timing === undefined) return (context) => swarm.swarmOf(classes, context).map(asRandom);
  requireShape(objectOf({ quietMs: meanMs, lengthMs: meanMs }), timing, "faults");
  return (context) => classes.flatMap((faultClass) => repeatFault(faultClass, context, timing)).map(asRandom);
}
