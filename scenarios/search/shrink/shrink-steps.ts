/*
 * Shrinks the plan of a small scope. Removing steps soon reaches a plan in which each step is needed, such as the ten
 * deliveries of an election. A random walk then changes the plan and its setup, until a step can go: for example, it
 * replaces these deliveries by one step that lets all messages arrive.
 */
import type { Random } from "../../../core/index.ts";
import type { StepPlan } from "../../plan/step-plan.ts";
import { oneOf, withProbability } from "../../random-values.ts";
import type { Attempts, PlanList, SmallestPlan } from "./smallest-plan.ts";

/** The changes that a small scope offers for its own setups and steps. */
export interface StepChanges<Setup = unknown, Step = unknown> {
  /** Setups that differ from this one by one setting less. */
  simplerSetups(setup: Setup): readonly Setup[];
  /** A random valid setup that differs little from this one. It may make steps unnecessary. */
  similarSetup?(setup: Setup, random: Random): Setup;
  /** The same step with smaller amounts, the smallest first. */
  simplerSteps?(step: Step): readonly Step[];
  /** One step in place of two that follow each other; undefined if they are not alike. */
  merged?(first: Step, second: Step): Step | undefined;
  /** A random step that may have the effect of these steps together. The list may be empty. */
  standIn?(steps: readonly Step[], setup: Setup, random: Random): Step;
}

/** A plan of so few steps is easy to read as it is. */
const shortSteps = 6;
/** The walk ends after so many tries without a shorter plan. A long plan has more changes to try, and more to gain. */
const triesMaxOf = ({ steps }: StepPlan): number => (steps.length > 10 ? 3_000 : 100) * steps.length;
/** The walk may make the shortest plan longer by so many steps. */
const detourSteps = 2;

const stepList: PlanList<StepPlan> = {
  length: ({ steps }) => steps.length,
  without: (plan, from, count) => ({ ...plan, steps: plan.steps.toSpliced(from, count) }),
};

export function* shrinkSteps(small: StepChanges, smallest: SmallestPlan<StepPlan>, random: Random): Attempts<StepPlan> {
  yield* removeParts(small, smallest);
  while (smallest.plan.steps.length > shortSteps && (yield* walk(small, smallest, random))) {
    yield* removeParts(small, smallest);
  }
  yield* simplifySteps(small, smallest);
}

function removeParts(small: StepChanges, smallest: SmallestPlan<StepPlan>): Attempts<StepPlan> {
  const simplerPlans = (plan: StepPlan) => small.simplerSetups(plan.setup).map((setup) => ({ ...plan, setup }));
  return smallest.repeat(function* () {
    yield* smallest.removeItems([stepList]);
    for (let at = smallest.plan.steps.length - 2; at >= 0; at--) {
      const { plan } = smallest;
      const step = small.merged?.(plan.steps[at], plan.steps[at + 1]);
      if (step !== undefined) yield* smallest.offer({ ...plan, steps: plan.steps.toSpliced(at, 2, step) });
    }
    while (yield* smallest.offer(...simplerPlans(smallest.plan)));
  });
}

/** Returns false if it finds no shorter plan. */
function* walk(small: StepChanges, smallest: SmallestPlan<StepPlan>, random: Random): Attempts<StepPlan, boolean> {
  let { plan } = smallest;
  const shortest = plan.steps.length;
  for (let tries = triesMaxOf(plan); tries > 0; tries--) {
    let candidate = changed(small, plan, random);
    while (withProbability(random, 35)) candidate = changed(small, candidate, random);
    const { length } = candidate.steps;
    if (length > plan.steps.length && (length > shortest + detourSteps || withProbability(random, 60))) continue;
    if (length < shortest && (yield* smallest.offer(candidate))) return true;
    if (yield* smallest.attempt(candidate)) plan = candidate;
  }
  return false;
}

function changed(small: StepChanges, plan: StepPlan, random: Random): StepPlan {
  const { steps, setup } = plan;
  const at = random.below(steps.length + 1);
  const choice = random.below(100);
  if (choice < 30) return { ...plan, steps: steps.toSpliced(at, 1) };
  if (choice < 45) {
    const to = Math.max(0, at + oneOf(random, [-1, 1]) * (1 + random.below(oneOf(random, [2, steps.length + 1]))));
    return { ...plan, steps: steps.toSpliced(at, 1).toSpliced(to, 0, ...steps.slice(at, at + 1)) };
  }
  if (choice < 58) return { ...plan, setup: small.similarSetup?.(setup, random) ?? setup };
  const replaced = steps.slice(at, at + oneOf(random, [0, 1, 1, 2, 2, 3, 1 + random.below(steps.length + 1)]));
  const standIn = small.standIn?.(replaced, setup, random);
  return { ...plan, steps: steps.toSpliced(at, replaced.length, ...(standIn === undefined ? [] : [standIn])) };
}

/** Comes last, because a plan with spare ticks survives more changes of the walk. */
function* simplifySteps(small: StepChanges, smallest: SmallestPlan<StepPlan>): Attempts<StepPlan> {
  const simplerPlans = (plan: StepPlan, at: number) =>
    small.simplerSteps?.(plan.steps[at]).map((step) => ({ ...plan, steps: plan.steps.with(at, step) })) ?? [];
  for (const at of smallest.plan.steps.keys()) while (yield* smallest.offer(...simplerPlans(smallest.plan, at)));
}
