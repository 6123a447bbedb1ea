/*
 * Searches for the fewest faults with which a program fails in the same way.
 *
 * The removal of a fault changes the program's later timing and random choices, so a failure can depend on faults that
 * do not explain it. If many faults remain, the search therefore continues with the same failure in later seeds.
 */

import { shrinkFaults } from "../../scenarios/findings/shrink-plan.ts";
import { SmallestPlan } from "../../scenarios/findings/smallest-plan.ts";
import type { ProgramFault } from "../../scenarios/program/faults.ts";
import { type Failure, hasSameCause } from "../../scenarios/program/trial.ts";

/** Runs a seed with these faults, or with all of its own. Returns undefined if the run passes. */
export type Rerun = (seed: number, faults?: readonly ProgramFault[]) => Promise<Failure | undefined>;

export interface Shrunk {
  readonly failure: Failure;
  /** The number of faults of its seed before shrinking. */
  readonly faultsBefore: number;
}

/** The limit counts runs and not time, so that shrinking has the same result on every machine. */
const runsMax = 500;
/** A plan with so few faults ends the search. */
const fewFaults = 4;

/** Returns undefined when the same faults do not cause the failure a second time. */
export async function shrinkFailure(
  first: Failure,
  laterSeeds: readonly number[],
  rerun: Rerun,
): Promise<Shrunk | undefined> {
  let runs = 0;
  const mayGoOn = (): boolean => runs < runsMax;
  const sameFailure: Rerun = async (seed, faults) => {
    runs += 1;
    const failure = await rerun(seed, faults);
    return hasSameCause(first, failure) ? failure : undefined;
  };
  if ((await sameFailure(first.run.seed, first.faults)) === undefined) return undefined;
  let best = await shrinkSeed(first, sameFailure, mayGoOn);
  for (const seed of laterSeeds) {
    if (best.failure.faults.length <= fewFaults || !mayGoOn()) break;
    const failure = await sameFailure(seed);
    const other = failure === undefined ? best : await shrinkSeed(failure, sameFailure, mayGoOn);
    if (other.failure.faults.length < best.failure.faults.length) best = other;
  }
  return best;
}

/** Removes faults of one seed as long as `rerun` returns a failure. */
async function shrinkSeed(failure: Failure, rerun: Rerun, mayGoOn: () => boolean): Promise<Shrunk> {
  let smallest = failure;
  for (const attempt of shrinkFaults(new SmallestPlan(failure.faults))) {
    if (!mayGoOn()) break;
    const again = await rerun(failure.run.seed, attempt.plan);
    if (again === undefined) continue;
    smallest = again;
    // The program may have ended before some of the faults.
    attempt.plan = again.faults;
    attempt.fails = true;
  }
  return { failure: smallest, faultsBefore: failure.faults.length };
}
