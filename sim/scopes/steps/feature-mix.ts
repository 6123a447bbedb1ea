/*
 * Generates steps by swarm testing: each run uses only some features, and one or two of them much more than the others.
 * A run that used all features would be too short to reach the deep states of any.
 *
 * Independent choices rarely let two rare features meet. So every second seed stresses a pair, and these seeds take all
 * pairs in turn. Source: Groce et al., Swarm Testing (2012).
 */
import type { Random } from "../../../core/index.ts";
import { withProbability } from "../../../scenarios/random-values.ts";

/** `other` generates the steps of another action of the run. */
export type Action<Choose, Step> = (choose: Choose, other: () => Iterable<Step>) => Iterable<Step>;

export interface Feature<Choose, Step> {
  /** The share of runs that use the feature, apart from those that stress it in a pair. */
  readonly percent: number;
  readonly actions: readonly (readonly [weight: number, action: Action<Choose, Step>])[];
  /** Steps before and after the random ones. */
  readonly first?: (choose: Choose) => Iterable<Step>;
  readonly last?: (choose: Choose) => Iterable<Step>;
  /** Has a state of its own, which only many steps explore. */
  readonly isDeep?: true;
}

export interface MixView {
  readonly seed: number;
  /** The number of steps before the first generated one. */
  readonly performed: number;
}

const focusFactor = 3;

/** The pair that an even seed stresses. Features that every run has need no pair. */
export function pairOf<Item extends { readonly percent: number }>(features: readonly Item[], seed: number): Item[] {
  const optional = features.filter(({ percent }) => percent < 100);
  if (seed % 2 !== 0) return [];
  // Consecutive turns have different features, and the distance between the two grows after each round.
  const [turn, count] = [seed / 2, optional.length];
  const distance = 1 + (Math.floor(turn / count) % (count >> 1));
  return optional.filter((_, position) => position === turn % count || position === (turn + distance) % count);
}

export function* featureSteps<Choose extends { readonly random: Random }, Step>(
  choose: Choose,
  features: readonly Feature<Choose, Step>[],
  { seed, performed, steps }: MixView & { readonly steps: number },
): Iterable<Step> {
  const { random } = choose;
  const anyOf = <Item>(items: readonly Item[]) => items[random.below(Math.max(1, items.length))];
  const pair = pairOf(features, seed);
  const used = features.filter((feature) => withProbability(random, feature.percent) || pair.includes(feature));
  const deep = withProbability(random, 60) ? used.filter(({ isDeep }) => isDeep) : used;
  const stressed = pair.length > 0 ? pair : [anyOf(deep)];
  // Each action appears as often as its weight says.
  const mix: Action<Choose, Step>[] = [];
  for (const feature of used) {
    const factor = stressed.includes(feature) ? focusFactor : 1;
    for (const [weight, action] of feature.actions)
      for (let copies = weight * factor; copies > 0; copies--) mix.push(action);
  }
  const anyAction = (other: () => Iterable<Step>) => anyOf(mix)?.(choose, other) ?? [];
  // A variation continues directly from the moment that it varies.
  if (performed === 0) for (const { first } of used) yield* first?.(choose) ?? [];
  for (let left = Math.max(steps / 2, steps - performed); left > 0;) {
    for (const step of anyAction(() => anyAction(() => []))) {
      left -= 1;
      yield step;
    }
  }
  for (const { last } of used) yield* last?.(choose) ?? [];
}
