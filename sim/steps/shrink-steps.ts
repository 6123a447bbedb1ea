/*
 * Shrinks the plan of a small scope. Removing steps soon reaches a plan in which each step is needed, such as the ten
 * deliveries of an election. A random walk then changes the plan and its setup, until a step can go: for example, it
 * replaces these deliveries by one step that lets all messages arrive.
 */
import type { Random } from "../../core/index.ts";
import type { StepPlan } from "../../scenarios/plan/step-plan.ts";
import { oneOf, withProbability } from "../../scenarios/random-values.ts";
import { SimRandom } from "../random.ts";
import type { ShrinkOptions } from "../scope.ts";
import { type PlanList, SmallestPlan } from "../smallest-plan.ts";
import type { SmallScope } from "./small-scope.ts";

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

/** The result depends only on the plan, unless the time ends first. */
export async function shrinkSteps(
  small: SmallScope,
  plan: StepPlan,
  options: ShrinkOptions<StepPlan>,
): Promise<StepPlan> {
  const random = new SimRandom(plan.seed).fork("shrink");
  const smallest = new SmallestPlan(plan, options);
  await removeParts(small, smallest);
  while (smallest.plan.steps.length > shortSteps && (await walk(small, smallest, random))) {
    await removeParts(small, smallest);
  }
  await simplifySteps(small, smallest);
  return smallest.plan;
}

/** Removing a step or a setting can make others removable, so it repeats until nothing changes. */
async function removeParts(small: SmallScope, smallest: SmallestPlan<StepPlan>): Promise<void> {
  const simplerPlans = (plan: StepPlan) => small.simplerSetups(plan.setup).map((setup) => ({ ...plan, setup }));
  for (let before: StepPlan | undefined; smallest.plan !== before; ) {
    before = smallest.plan;
    await smallest.removeItems([stepList]);
    for (let at = smallest.plan.steps.length - 2; at >= 0; at--) {
      const { plan } = smallest;
      const step = small.merged?.(plan.steps[at], plan.steps[at + 1]);
      if (step !== undefined) await smallest.offer({ ...plan, steps: plan.steps.toSpliced(at, 2, step) });
    }
    while (await smallest.offer(...simplerPlans(smallest.plan)));
  }
}

/** Returns false if it finds no shorter plan. */
async function walk(small: SmallScope, smallest: SmallestPlan<StepPlan>, random: Random): Promise<boolean> {
  let { plan } = smallest;
  const shortest = plan.steps.length;
  for (let tries = triesMaxOf(plan); tries > 0 && smallest.mayGoOn; tries--) {
    let candidate = changed(small, plan, random);
    while (withProbability(random, 35)) candidate = changed(small, candidate, random);
    const { length } = candidate.steps;
    if (length > plan.steps.length && (length > shortest + detourSteps || withProbability(random, 60))) continue;
    if (length < shortest && (await smallest.offer(candidate))) return true;
    if (await smallest.fails(candidate)) plan = candidate;
  }
  return false;
}

function changed(small: SmallScope, plan: StepPlan, random: Random): StepPlan {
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
async function simplifySteps(small: SmallScope, smallest: SmallestPlan<StepPlan>): Promise<void> {
  const simplerPlans = (plan: StepPlan, at: number) =>
    small.simplerSteps?.(plan.steps[at]).map((step) => ({ ...plan, steps: plan.steps.with(at, step) })) ?? [];
  for (const at of smallest.plan.steps.keys()) while (await smallest.offer(...simplerPlans(smallest.plan, at)));
}
