/*
 * The kinds of random faults that users select by name.
 */

import { faultNameShape, kindsNamed, type NameIn } from "../../plan/faults/fault-names.ts";
import type { PlannedFault } from "../../plan/faults/faults.ts";
import type { GenerationContext } from "../../plan/scenario.ts";
import { listOf, objectOf, requireShape, wholeNumber } from "../../shape.ts";
import { classesOfKind, classMenu } from "../generate/fault-classes.ts";
import { type FaultClass, repeatFault } from "../generate/sequence.ts";
import * as swarm from "../generate/swarm.ts";

/** A kind of fault that `faults()` repeats at random times, each with its repair. */
export type FaultKind = NameIn<"scenario">;
/** Plans the faults of one seed. It takes its random numbers from the context. */
export type FaultGenerator = (context: GenerationContext) => readonly PlannedFault[];

/** @throws TypeError for an unknown kind or an empty list */
function classesOfKinds(names: readonly FaultKind[]): readonly FaultClass[] {
  requireShape(listOf(faultNameShape(classMenu)), names, "faults");
  if (names.length === 0) throw new TypeError(`faults: the list is empty; name some of ${classMenu.kinds.join(", ")}`);
  return [...new Set(names.flatMap((name) => kindsNamed(name, "scenario").flatMap(classesOfKind)))];
}

const asRandom = (planned: PlannedFault): PlannedFault => ({ ...planned, isRandom: true });

const meanMs = wholeNumber({ min: 1, max: 86_400_000 });

/**
 * Generates faults at random times, each with its repair: `faults(["partition", "kill"])`.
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
