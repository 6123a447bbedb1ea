/*
 * Searches for the fewest faults with which a program fails in the same way.
 */
import { shrinkFaults } from "../../search/shrink/shrink-plan.ts";
import { type Attempts, SmallestPlan } from "../../search/shrink/smallest-plan.ts";
import { isMemberFault, type ProgramFault } from "./faults.ts";
import type { Failure, Runs } from "./trial.ts";

type Faults = readonly ProgramFault[];

export interface Shrinker<Result> {
  /** Runs a seed with these faults, or with all of its own. Returns its failure if that has the same cause. */
  readonly rerun: (seed: number, faults?: Faults) => Runs<Result, Failure | undefined>;
  /** Receives the best failure so far, and the number of faults of its seed before shrinking. */
  readonly keep: (failure: Failure, faultsBefore: number) => void;
}

/** The limit counts runs and not time, so that shrinking has the same result on every machine. */
const runsMax = 500;
/** A plan with so few faults ends the search. */
const fewFaults = 4;

/**
 * The removal of a fault changes the program's later timing and random choices, so a failure can depend on faults that
 * do not explain it. If many faults remain, the search therefore continues with the same failure in later seeds.
 *
 * @returns false if the same faults do not cause the failure a second time
 */
export function* shrinkExactly<Result>(
  first: Failure,
  laterSeeds: readonly number[],
  shrinker: Shrinker<Result>,
): Runs<Result, boolean> {
  let runs = 0;
  let fewest = Number.POSITIVE_INFINITY;
  const rerun: Shrinker<Result>["rerun"] = (seed, faults) => {
    runs += 1;
    return shrinker.rerun(seed, faults);
  };
  function* shrink(whole: Failure): Runs<Result> {
    const toBeat = fewest;
    const keep = (failure: Failure): void => {
      if (failure.faults.length >= toBeat) return;
      fewest = failure.faults.length;
      shrinker.keep(failure, whole.faults.length);
    };
    keep(whole);
    yield* shrinkSeed(whole, shrinkFaults, { rerun, keep }, () => runs < runsMax);
  }
  if ((yield* rerun(first.run.seed, first.faults)) === undefined) return false;
  yield* shrink(first);
  for (const seed of laterSeeds) {
    if (fewest <= fewFaults || runs >= runsMax) break;
    const failure = yield* rerun(seed);
    if (failure !== undefined) yield* shrink(failure);
  }
  return true;
}

/** For a limited time, in which only a few repeats may fit. In real time, a repeat can also pass by chance. */
export const shrinkQuickly = <Result>(first: Failure, shrinker: Shrinker<Result>): Runs<Result> =>
  shrinkSeed(first, longestFirst, shrinker, () => true);

function* shrinkSeed<Result>(
  { run, faults }: Failure,
  attemptsOf: (smallest: SmallestPlan<Faults>) => Attempts<Faults>,
  { rerun, keep }: Shrinker<Result>,
  mayGoOn: () => boolean,
): Runs<Result> {
  for (const attempt of attemptsOf(new SmallestPlan(faults))) {
    if (!mayGoOn()) return;
    const again = yield* rerun(run.seed, attempt.plan);
    if (again === undefined) continue;
    keep(again, faults.length);
    // The program may have ended before some of the faults.
    attempt.plan = again.faults;
    attempt.fails = true;
  }
}

/** Most bugs need one outage that outlasts a lease or a timeout. */
export function* longestFirst(smallest: SmallestPlan<Faults>): Attempts<Faults> {
  const { plan } = smallest;
  const longest = (count: number, some: Faults = plan): Faults | undefined => {
    const chosen = some.toSorted((a, b) => (b.forMs ?? 0) - (a.forMs ?? 0)).slice(0, count);
    return chosen.length === 0 || chosen.length === plan.length ? undefined : plan.filter((it) => chosen.includes(it));
  };
  // The cluster hides most faults of members.
  const ofProgram = plan.filter(({ fault }) => !isMemberFault(fault));
  yield* smallest.offer(longest(1, ofProgram), longest(3), longest(Math.max(3, plan.length >> 2)));
  yield* shrinkFaults(smallest);
}
