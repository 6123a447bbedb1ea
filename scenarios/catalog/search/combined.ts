/*
 * The scenario of the search. Its seed selects a recipe: the load of one topic, the faults of the same or another topic,
 * and a random part of all features. A recipe is cheap, so a search can compare many seeds before it runs one.
 * Source: Groce et al., Swarm Testing (ISSTA 2012).
 */
import type { Random } from "../../../core/index.ts";
import { longWaits, timersOf, totalOf, withWaits } from "../../generate/long-waits.ts";
import type { GuidedScenario } from "../../generate/recipe.ts";
import { inSuccession, withinAbilities } from "../../generate/sequence.ts";
import { joinTopics, type Topic } from "../../generate/topic.ts";
import { withVisiblePauses } from "../../generate/visible-pauses.ts";
import {
  type ExerciseName,
  exerciseNames,
  type PlannedExercises,
  type Procedure,
  procedureNames,
} from "../../plan/exercises.ts";
import type { Pace, WorldProfile } from "../../plan/profile.ts";
import type { GenerationContext, Variant } from "../../plan/scenario.ts";
import { anyMagnitude, oneOf, someOf, withProbability } from "../../random-values.ts";
import { featureKinds, hasUnrecordedWrites } from "./features.ts";
import {
  checksWithoutOrder,
  type Feature,
  type NamedTopic,
  topicMsDefault,
  unvaried,
  variantOf,
} from "./search-scenario.ts";
import { mainTopics } from "./topics.ts";

export interface Recipe {
  readonly load: NamedTopic;
  readonly faults: NamedTopic;
  /** By `kind/name`. */
  readonly features: ReadonlyMap<string, Feature>;
}

const isTuned = ({ load, faults }: Pick<Recipe, "load" | "faults">): boolean =>
  load === faults && load.hasAnyFaults !== true && load.takes === undefined;

/** @param variant the stream that the scenario's `variant` gets */
export function recipeOf(variant: Random, { abilities, pace }: WorldProfile): Recipe {
  // One stream for all choices: a search compares hundreds of recipes for each run.
  const random = variant.fork("recipe");
  const isPossible = ({ needs = [] }: Pick<Feature, "needs">): boolean => needs.every((need) => abilities.has(need));
  const [first, ...others] = mainTopics;
  const topics = [first, ...others.filter(isPossible)] as const;
  const load = oneOf(random, topics);
  const faults = withProbability(random, load.hasAnyFaults === true ? 30 : 70) ? load : oneOf(random, topics);
  const features = new Map<string, Feature>();
  const hasExercises = isExercised({ load, faults }, variant, pace);
  for (const [kind, { features: rows, percents, tunedPercents }] of Object.entries(featureKinds)) {
    const percent = oneOf(
      random,
      faults.takes?.[kind] ?? load.takes?.[kind] ?? (isTuned({ load, faults }) ? tunedPercents : percents),
    );
    for (const [name, feature] of Object.entries(rows)) {
      const isChosen = withProbability(random, feature.isRare === true ? percent / 4 : percent);
      if (isChosen && isPossible(feature) && (hasExercises || kind !== "exercise"))
        features.set(`${kind}/${name}`, feature);
    }
  }
  return { load, faults, features };
}

const isExercised = ({ load, faults }: Pick<Recipe, "load" | "faults">, variant: Random, pace: Pace): boolean =>
  load.needs?.includes("exercises") === true ||
  withProbability(variant.fork("exercised"), Math.max(pace.exercisedPercent, faults.exercisedPercent ?? 0));

/** The two topics, and then the features. */
export const namesOf = ({ load, faults, features }: Recipe): string[] => [
  `load-of/${load.name}`,
  `faults-of/${faults.name}`,
  ...features.keys(),
];

/** All runs that take load and faults from different topics share this name, and this many turns in a round. */
const crossed = { name: "crossed", share: 7 };

/** A topic without faults of its own has its turn with those of any other. */
function turnOf({ load, faults }: Recipe, { exercisedPercent }: Pace) {
  const isCostly = exercisedPercent < 100 && load.needs?.includes("exercises") === true;
  // Where every run has exercises, they need no runs of their own.
  const share = load.isMostlyExercises ? (isCostly ? 12 : 1) : isCostly ? 2 : (load.share ?? 1);
  return load === faults || load.hasAnyFaults === true ? { name: load.name, share } : crossed;
}

export const combined: GuidedScenario = {
  ...unvaried,
  name: "combined",
  why: "Any load must stay consistent under any faults and settings.",
  worlds: ["sim", "real"],
  variant: combine,
  outlineOf(variant, profile) {
    const recipe = recipeOf(variant, profile);
    return { names: namesOf(recipe), turn: turnOf(recipe, profile.pace), isTuned: isTuned(recipe) };
  },
  settleMs: 100,
  awaitsRestarts: true,
};

export function combine(random: Random, profile: WorldProfile, recipe = recipeOf(random, profile)): Variant {
  const { pace } = profile;
  // The start and the end of a drill are costly, so it always has its full length.
  const isDrill = pace.awaitsRestarts;
  const main = mainTopicOf(recipe, random, profile);
  const features = [...recipe.features].filter(([, { fits }]) => fits?.(main) ?? true);
  const added = features.map(([name, { generate }]) => generate(random.fork(name), pace));
  // Without a watcher, the checks often cannot place the further writes that get no answer.
  const isChanged = recipe.load !== recipe.faults || added.some(({ load, classes }) => (load ?? classes) !== undefined);
  if (isChanged && main.load?.isWatched === false && !hasUnrecordedWrites(main))
    added.push({ load: { watchers: [() => ({})] } });
  // The main topic comes last, because it needs its settings.
  const topic = joinTopics([...added, main]);
  const exercises =
    profile.abilities.has("exercises") && (isExercised(recipe, random, pace) || hasUnrecordedWrites(topic))
      ? exercisesOf(topic, random.fork("exercises"), profile, exercisePercentsOf(recipe, pace))
      : undefined;
  const waitsMs = topic.hasLongWaits === true ? longWaits(random.fork("waits"), timersOf(topic), pace) : [];
  const complete: Topic = {
    ...topic,
    load: { ...topic.load, sparesUnseen: !hasUnrecordedWrites(topic) && (isChanged || main.load?.isWatched !== false) },
    // Heartbeats would be most of the cost of a long run.
    config: { ...(totalOf(waitsMs) > topicMsDefault && { tickMs: 60 }), ...topic.config },
    durationMs: main.durationMs ?? topicMsDefault,
    flags: [...(topic.flags ?? []), ...flagsFor(exercises)],
    faults: withWaits(waitsMs, (context) => {
      const planned = faultsOf(topic, context, profile);
      return topic.editFaults?.(planned, context) ?? planned;
    }),
  };
  // A topic is tuned to its length, so it is only shortened when it meets another one.
  const factor = Math.max(
    oneOf(random.fork("length"), pace.lengthFactors),
    isDrill || recipe.load === recipe.faults ? 1 : 0,
  );
  return {
    ...variantOf(complete, random, pace, factor, totalOf(waitsMs)),
    checks: hasUnrecordedWrites(topic) ? checksWithoutOrder : checksOf(main, profile),
    ...(exercises === undefined ? undefined : { exercises }),
    awaitsFaults: true,
    features: namesOf({ ...recipe, features: new Map(features) }),
  };
}

/** Each member of etcd raises a short TTL by its own election timeout. With unequal timeouts, a lease has no single TTL. */
const checksOf = ({ memberConfig }: Topic, { abilities }: WorldProfile): readonly string[] =>
  unvaried.checks.filter((name) => name !== "leases" || memberConfig === undefined || abilities.has("ownMember"));

/** The topic of the faults decides the members and the length of the run. */
function mainTopicOf(recipe: Recipe, random: Random, { pace }: WorldProfile): Topic {
  const ofLoad = recipe.load.generate(random.fork("load"), pace);
  if (recipe.load === recipe.faults) return ofLoad;
  const {
    load: _load,
    contenders: _contenders,
    exercises: _exercises,
    ...ofFaults
  } = recipe.faults.generate(random.fork("faults"), pace);
  const { load = {}, contenders, exercises = [], flags = [], config } = ofLoad;
  // A history lacks automatic compactions, so they suit only the load of their own topic.
  const { autoCompactionPeriodMs: _periodMs, ...configOfFaults } = ofFaults.config ?? {};
  return {
    ...ofFaults,
    config: { ...config, ...configOfFaults },
    flags: [...flags, ...(ofFaults.flags ?? [])],
    load,
    exercises,
    ...(contenders === undefined ? undefined : { contenders }),
  };
}

/** The faults of the main topic, overlapped by a sequence of the further classes. */
function faultsOf({ faults, classes = [] }: Topic, context: GenerationContext, { abilities }: WorldProfile) {
  const own = faults?.(context) ?? [];
  const [first, ...others] = classes.map((each) => withinAbilities(each, abilities));
  if (first === undefined) return own;
  const random = context.random.fork("further");
  const quietMs = anyMagnitude(random, own.length === 0 ? { min: 100, max: 800 } : { min: 600, max: 3_000 });
  const lengthMs = anyMagnitude(random, { min: 10, max: 1_500 });
  const times = { quietMs: { min: quietMs >> 1, max: quietMs }, lengthMs: { min: 1, max: lengthMs } };
  const all = [...own, ...inSuccession([first, ...others], times)({ ...context, random })];
  return context.config.leaseReads ? withVisiblePauses(all) : all;
}

/** The shares of the exercises and of the procedures that follow a run. All together cost more than the run itself. */
function exercisePercentsOf(recipe: Recipe, { awaitsRestarts: isDrill }: Pace) {
  if (recipe.load.isMostlyExercises) return { after: 45, procedures: 22 };
  // Starts and cold members make the end of a drill as costly as its faults.
  if (isDrill) return isTuned(recipe) ? { after: 6, procedures: 2 } : { after: 16, procedures: 5 };
  return { after: 12, procedures: 8 };
}

function exercisesOf(
  topic: Topic,
  random: Random,
  { abilities, pace }: WorldProfile,
  percents: ReturnType<typeof exercisePercentsOf>,
): PlannedExercises | undefined {
  // Users of the load authenticate with certificates, which the HTTP interfaces do not accept in all releases.
  const hasUsers = topic.load?.beside !== undefined;
  if (hasUsers && !abilities.has("certificates")) return undefined;
  const isSmall = pace.exercisedPercent < 100;
  const isOwn = abilities.has("ownMember");
  const fits = (name: ExerciseName): boolean =>
    name === "v2" ? isOwn && !hasUsers : !hasUsers || (name !== "rights" && name !== "asRoot");
  const mayChangeTokens = !hasUsers && topic.config?.tokenTtlSeconds === undefined;
  const isPossible: { readonly [Name in Procedure]?: boolean } = {
    restore: isOwn,
    signTokens: mayChangeTokens,
    waitMinutes: abilities.has("goroutines"),
  };
  const possible = procedureNames.filter((name) => isPossible[name] ?? true);
  const during = [...new Set(topic.exercises)].filter(fits);
  return {
    during: isSmall ? someOf(random, during, 3) : during,
    after: exerciseNames.filter((name) => withProbability(random, percents.after) && fits(name)),
    pauseMs: anyMagnitude(random, { min: isSmall ? 80 : 10, max: 320 }),
    gatewayPercent: hasUsers ? 0 : oneOf(random, [0, 30, 80]),
    // A crash is the cheapest of them, because it waits for no shutdown.
    procedures: possible.filter((name) => withProbability(random, percents.procedures * (name === "crash" ? 2 : 1))),
    ...(isSmall && { isSmall }),
  };
}

function flagsFor(exercises: PlannedExercises | undefined): readonly string[] {
  if (exercises === undefined) return [];
  // At the default cost, hashing passwords would take most of the time.
  return ["--bcrypt-cost=4", ...([...exercises.during, ...exercises.after].includes("v2") ? ["--enable-v2=true"] : [])];
}
