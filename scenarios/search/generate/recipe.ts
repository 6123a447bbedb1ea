/*
 * The seed of a search selects a recipe: the load of one topic, the faults of the same or another topic, and a random part
 * of all features. A recipe is cheap, so a search can compare many seeds before it runs one.
 * Source: Groce et al., Swarm Testing (ISSTA 2012).
 */

import type { Random } from "../../../core/index.ts";
import type { Ability } from "../../plan/faults/abilities.ts";
import { type Possibilities, possibilitiesOfEtcd } from "../../plan/faults/counted-faults.ts";
import type { PlannedFault } from "../../plan/faults/faults.ts";
import type { Facility, Pace, WorldProfile } from "../../plan/profile.ts";
import type { GenerationContext, Scenario, Variant } from "../../plan/scenario.ts";
import { anyMagnitude, oneOf, withProbability } from "../../random-values.ts";
import type { ClassRows } from "./fault-classes.ts";
import { longWaits, timersOf, totalOf, withWaits } from "./long-waits.ts";
import { inSuccession, withinAbilities } from "./sequence.ts";
import type { Topic, TopicOf } from "./topic.ts";
import { withVisiblePauses } from "./visible-pauses.ts";

/** A topic that can be the main part of a run. */
export interface MainTopic {
  readonly name: string;
  readonly generate: TopicOf;
}

/** A small topic that a run can add to its main one. */
export interface Feature {
  readonly generate: TopicOf;
  readonly needs?: readonly (Ability | Facility)[];
  /** True: it is chosen a quarter as often, because it is costly, or hides other bugs. */
  readonly isRare?: true;
  /** Whether the checks still hold with the main topic. Absent: always. */
  readonly fits?: (main: Topic) => boolean;
}

/** A run takes one of these as the share of the features of a kind that it has, and leaves the others out. */
export type Percents = readonly [number, ...number[]];

/** Features by kind and name. */
export interface FeatureKinds {
  readonly [kind: string]: {
    readonly features: { readonly [name: string]: Feature };
    readonly percents: Percents;
    /** For a tuned topic. Further calls and faults would mostly spoil what it is tuned for. Absent: `percents`. */
    readonly tunedPercents?: Percents;
  };
}

/** The parts of one run. */
export interface Recipe<Main = MainTopic> {
  readonly load: Main;
  readonly faults: Main;
  /** By `kind/name`. */
  readonly features: ReadonlyMap<string, Feature>;
}

/** What a search needs to know of a seed. It is far cheaper than the plan. */
export interface Outline {
  /** True: its topic aims at a situation that further calls and faults often prevent. */
  readonly isTuned?: boolean;
  /** The topic of the load, that of the faults, and then the features. The plan has those that fit in `features`. */
  readonly names: readonly string[];
  /** The topic for which the run counts. */
  readonly turn: {
    readonly name: string;
    /** Its runs in each round of a search. */
    readonly share: number;
    /** The first run of a search that may have it, and the run from which it is overdue. */
    readonly fromRun?: number;
    readonly dueAtRun?: number;
  };
}

/** The main topics of a seed. */
export interface Choice<Main> extends Omit<Recipe<Main>, "features">, Omit<Outline, "names"> {
  /** By kind of feature. Absent: the percentages of the kind. */
  readonly takes?: { readonly [kind: string]: Percents };
}

/** What the runs of one kind of server can combine. */
export interface Menu<Main> {
  readonly kinds: FeatureKinds;
  /** @param streams `recipe` is for the choice itself; `variant` is the stream that `combine` gets */
  choose(streams: { readonly recipe: Random; readonly variant: Random }, profile: WorldProfile): Choice<Main>;
  combine(variant: Random, profile: WorldProfile, recipe: Recipe<Main>): Variant;
}

/** A scenario among whose seeds `PlanSearch` can choose. */
export interface GuidedScenario extends Scenario {
  /** @param variant the stream that the scenario's `variant` gets */
  readonly outlineOf: (variant: Random, profile: WorldProfile, seed: number) => Outline;
  /** What its target can have in that world. Absent: as for etcd. */
  readonly possibilitiesIn?: (profile: WorldProfile) => Possibilities;
}

/** What the target that is searched with this scenario can have. */
export const possibilitiesOf = ({ possibilitiesIn = possibilitiesOfEtcd }: GuidedScenario, profile: WorldProfile) =>
  possibilitiesIn(profile);

/** The functions of the scenario whose seeds select recipes from this menu. */
export const fromMenu = <Main extends MainTopic>(menu: Menu<Main>) => ({
  variant: (variant: Random, profile: WorldProfile) => menu.combine(variant, profile, recipeOf(menu, variant, profile)),
  outlineOf(variant: Random, profile: WorldProfile): Outline {
    const recipe = recipeOf(menu, variant, profile);
    return {
      names: namesOf(recipe),
      turn: recipe.turn,
      isTuned: recipe.isTuned === true,
    };
  },
});

/** Whether the world has all that a topic or a feature needs. */
export const isPossibleIn =
  ({ abilities }: WorldProfile) =>
  ({ needs = [] }: Pick<Feature, "needs">): boolean =>
    needs.every((need) => abilities.has(need));

function recipeOf<Main>(menu: Menu<Main>, variant: Random, profile: WorldProfile): Recipe<Main> & Choice<Main> {
  // One stream for all choices: a search compares hundreds of recipes for each run.
  const random = variant.fork("recipe");
  const choice = menu.choose({ recipe: random, variant }, profile);
  const isPossible = isPossibleIn(profile);
  const features = new Map<string, Feature>();
  for (const [kind, { features: rows, percents, tunedPercents = percents }] of Object.entries(menu.kinds)) {
    const percent = oneOf(random, choice.takes?.[kind] ?? (choice.isTuned === true ? tunedPercents : percents));
    for (const [name, feature] of Object.entries(rows)) {
      const isChosen = withProbability(random, feature.isRare === true ? percent / 4 : percent);
      if (isChosen && isPossible(feature)) features.set(`${kind}/${name}`, feature);
    }
  }
  return { ...choice, features };
}

const namesOf = ({ load, faults, features }: Recipe): string[] => [
  `load-of/${load.name}`,
  `faults-of/${faults.name}`,
  ...features.keys(),
];

/** Generates the features that fit the main topic. `names` are the `features` of the plan. */
export function featuresFor(main: Topic, recipe: Recipe, random: Random, pace: Pace) {
  const features = new Map([...recipe.features].filter(([, { fits }]) => fits?.(main) ?? true));
  const added = [...features].map(([name, { generate }]) => generate(random.fork(name), pace));
  return { added, names: namesOf({ ...recipe, features }) };
}

/** Each class as a feature, which adds it to the further faults of a run. */
export const featuresOfClasses = (rows: ClassRows): { readonly [name: string]: Feature } =>
  Object.fromEntries(
    Object.entries(rows).map(([name, { faults, needs }]): [string, Feature] => [
      name,
      {
        needs: [needs],
        fits: ({ excludesFaults }) => excludesFaults !== true,
        // An interrupt has hundreds of forms.
        generate: () => ({ classes: Array.from({ length: name === "interrupt" ? 4 : 1 }, () => faults) }),
      },
    ]),
  );

/** The kind of feature that lets faults outlast the timers of a run. */
export const waits: { readonly longWaits: Feature } = { longWaits: { generate: () => ({ hasLongWaits: true }) } };

/** The faults of a joined topic, and the time by which its long waits prolong the run. */
export function faultsOfTopic(topic: Topic, random: Random, profile: WorldProfile) {
  const waitsMs = topic.hasLongWaits === true ? longWaits(random.fork("waits"), timersOf(topic), profile.pace) : [];
  const faults = withWaits(waitsMs, (context) => {
    const planned = overlappedFaults(topic, context, profile);
    return topic.editFaults?.(planned, context) ?? planned;
  });
  return { faults, waitsMs: totalOf(waitsMs) };
}

/** The faults of the main topic, overlapped by a sequence of the further classes. */
function overlappedFaults(topic: Topic, context: GenerationContext, profile: WorldProfile): readonly PlannedFault[] {
  const { faults, classes = [] } = topic;
  const own = faults?.(context) ?? [];
  const [first, ...others] = classes.map((each) => withinAbilities(each, profile.abilities));
  if (first === undefined) return own;
  const random = context.random.fork("further");
  const anyMs = (min: number, max: number): number => anyMagnitude(random, { min, max });
  const quietMs = own.length === 0 ? anyMs(100, 800) : anyMs(600, 3_000);
  const times = { quietMs: { min: quietMs >> 1, max: quietMs }, lengthMs: { min: 1, max: anyMs(10, 1_500) } };
  const all = [...own, ...inSuccession([first, ...others], times)({ ...context, random })];
  return context.config.leaseReads ? withVisiblePauses(all) : all;
}
