/*
 * Shrinks the plan of a small scope. Removing steps soon reaches a plan in which each step is needed, such as the ten
 * deliveries of an election. A random walk then changes the plan without making it longer, until a step can go: for
 * example, it replaces these deliveries by one step that lets all messages arrive.
 */
import type { Random } from "../../core/index.ts";
import type { StepPlan } from "../../scenarios/plan/step-plan.ts";
import { oneOf, withProbability } from "../../scenarios/random-values.ts";
import { SimRandom } from "../random.ts";
import type { ShrinkOptions } from "../scope.ts";
import { shrinkList } from "../shrink-items.ts";
import type { SmallScope } from "./small-scope.ts";

/** A plan of so few steps is easy to read as it is. */
const shortSteps = 6;
/** The walk ends after so many tries without a shorter plan. A long plan has more changes to try, and more to gain. */
const triesMaxOf = ({ steps }: StepPlan): number => (steps.length > 10 ? 1_200 : 300) * steps.length;

/** The result depends only on the plan, unless the time ends first. */
export async function shrinkSteps(
  small: SmallScope,
  plan: StepPlan,
  options: ShrinkOptions<StepPlan>,
): Promise<StepPlan> {
  const random = new SimRandom(plan.seed).fork("shrink");
  let smallest = await removeParts(small, plan, options);
  while (smallest.steps.length > shortSteps) {
    const shorter = await walk(small, smallest, options, random);
    if (shorter === undefined) break;
    options.onSmaller?.(shorter);
    smallest = await removeParts(small, shorter, options);
  }
  return smallest;
}

/** Removing a step or a setting can make others removable, so it repeats until nothing changes. */
async function removeParts(small: SmallScope, plan: StepPlan, options: ShrinkOptions<StepPlan>): Promise<StepPlan> {
  const shorter = await shrinkList(plan, options, plan.steps, (steps) => ({ ...plan, steps }));
  if (shorter !== plan) return removeParts(small, shorter, options);
  for (const setup of small.simplerSetups(plan.setup)) {
    const simpler = { ...plan, setup };
    if (options.mayGoOn() && (await options.fails(simpler))) return removeParts(small, simpler, options);
  }
  return plan;
}

/** Returns a shorter plan that fails; undefined if it finds none. */
async function walk(
  small: SmallScope,
  start: StepPlan,
  { fails, mayGoOn }: ShrinkOptions<StepPlan>,
  random: Random,
): Promise<StepPlan | undefined> {
  let plan = start;
  for (let tries = 0; tries < triesMaxOf(start) && mayGoOn(); tries++) {
    const once = changed(small, plan, random);
    const candidate = withProbability(random, 30) ? changed(small, once, random) : once;
    if (candidate.steps.length > start.steps.length + 1 || !(await fails(candidate))) continue;
    if (candidate.steps.length < start.steps.length) return candidate;
    plan = candidate;
  }
  return undefined;
}

function changed(small: SmallScope, plan: StepPlan, random: Random): StepPlan {
  const { steps, setup } = plan;
  const at = random.below(steps.length + 1);
  const choice = random.below(100);
  if (choice < 30) return { ...plan, steps: steps.toSpliced(at, 1) };
  if (choice < 50) {
    const to = Math.max(0, at + oneOf(random, [-1, 1]) * (1 + random.below(oneOf(random, [2, steps.length + 1]))));
    return { ...plan, steps: steps.toSpliced(at, 1).toSpliced(to, 0, ...steps.slice(at, at + 1)) };
  }
  if (choice < 53) return { ...plan, setup: oneOf(random, [setup, ...small.simplerSetups(setup)]) };
  const replaced = steps.slice(at, at + oneOf(random, [0, 1, 1, 2, 2, 3, 1 + random.below(steps.length + 1)]));
  const standIn = small.standIn?.(replaced, setup, random);
  return { ...plan, steps: steps.toSpliced(at, replaced.length, ...(standIn === undefined ? [] : [standIn])) };
}
