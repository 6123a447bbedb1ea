/*
 * Removes the faults of a program that runs in real time, where only a few repeats fit. Most bugs need one outage that
 * outlasts a lease or a timeout, so the longest faults are tried first.
 */
import { shrinkFaults } from "../findings/shrink-plan.ts";
import type { Attempts, SmallestPlan } from "../findings/smallest-plan.ts";
import { isMemberFault, type ProgramFault } from "./faults.ts";

type Faults = readonly ProgramFault[];

export function* shrinkRealRun(smallest: SmallestPlan<Faults>): Attempts<Faults> {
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
