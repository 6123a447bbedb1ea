/*
 * The scenario of the search for the API of etcd: how its topics meet, and which exercises follow them.
 */
import type { Random } from "../../../core/index.ts";
import {
  type ExerciseName,
  exerciseNames,
  type PlannedExercises,
  type Procedure,
  procedureNames,
} from "../../plan/exercises.ts";
import type { Pace, WorldProfile } from "../../plan/profile.ts";
import type { Variant } from "../../plan/scenario.ts";
import { anyMagnitude, oneOf, someOf, withProbability } from "../../random-values.ts";
import {
  type Recipe as AnyRecipe,
  faultsOfTopic,
  featuresFor,
  fromMenu,
  type GuidedScenario,
  isPossibleIn,
  type Menu,
} from "../../search/generate/recipe.ts";
import { joinTopics, type Topic } from "../../search/generate/topic.ts";
import { featureKinds, hasUnrecordedWrites } from "./features.ts";
import { checksWithoutOrder, type NamedTopic, topicMsDefault, unvaried, variantOf } from "./search-scenario.ts";
import { mainTopics } from "./topics.ts";

type Recipe = AnyRecipe<NamedTopic>;

const isTuned = ({ load, faults }: Pick<Recipe, "load" | "faults">): boolean =>
  load === faults && load.hasAnyFaults !== true && load.takes === undefined;

const choose: Menu<NamedTopic>["choose"] = ({ recipe: random, variant }, profile) => {
  const [first, ...others] = mainTopics;
  const topics = [first, ...others.filter(isPossibleIn(profile))] as const;
  const load = oneOf(random, topics);
  const faults = withProbability(random, load.hasAnyFaults === true ? 30 : 70) ? load : oneOf(random, topics);
  const both = { load, faults };
  const ofExercises = isExercised(both, variant, profile.pace) ? {} : ({ exercise: [0] } as const);
  const takes = { ...load.takes, ...faults.takes, ...ofExercises };
  const [turn, part] = [turnOf(both, profile.pace), partOf(both, variant, profile.pace)];
  const ofPart = { name: `${turn.name}/${part}`, share: turn.share / parts };
  return { ...both, takes, isTuned: isTuned(both), turn: part === undefined ? turn : ofPart };
};

/** A thorough search divides the exercises and the procedures among this many runs, and gives each of those its turn. */
const parts = 3;

/** Undefined: the run has only random exercises and procedures. */
const partOf = ({ load, faults }: Pick<Recipe, "load" | "faults">, variant: Random, pace: Pace): number | undefined =>
  pace.isThorough && load.isMostlyExercises && load === faults ? variant.fork("part").below(parts) : undefined;

const isExercised = ({ load, faults }: Pick<Recipe, "load" | "faults">, variant: Random, pace: Pace): boolean =>
  load.needs?.includes("exercises") === true ||
  withProbability(variant.fork("exercised"), Math.max(pace.exercisedPercent, faults.exercisedPercent ?? 0));

/** All runs that take load and faults from different topics share this name, and this many turns in a round. */
const crossed = { name: "crossed", share: 7 };

/** A topic without faults of its own has its turn with those of any other. */
function turnOf({ load, faults }: Pick<Recipe, "load" | "faults">, { exercisedPercent, isThorough }: Pace) {
  const isCostly = exercisedPercent < 100 && load.needs?.includes("exercises") === true;
  const own = (isThorough && load.thoroughShare) || (isCostly ? 2 : (load.share ?? 1));
  // Where every run has exercises, they need no runs of their own.
  const share = load.isMostlyExercises ? (isCostly ? 12 : 1) : own;
  return load === faults || load.hasAnyFaults === true ? { name: load.name, share } : crossed;
}

export const combined: GuidedScenario = {
  ...unvaried,
  name: "combined",
  why: "Any load must stay consistent under any faults and settings.",
  worlds: ["sim", "real"],
  ...fromMenu({ kinds: featureKinds, choose, combine }),
  settleMs: 100,
  awaitsRestarts: true,
};

/** The settings, load, faults and exercises of a recipe. */
export function combine(random: Random, profile: WorldProfile, recipe: Recipe): Variant {
  const { pace } = profile;
  // The start and the end of a drill are costly, so it always has its full length.
  const isDrill = pace.awaitsRestarts;
  const main = mainTopicOf(recipe, random, profile);
  const { added, names } = featuresFor(main, recipe, random, pace);
  // Without a watcher, the checks often cannot place the further writes that get no answer.
  const isChanged = recipe.load !== recipe.faults || added.some(({ load, classes }) => (load ?? classes) !== undefined);
  if (isChanged && main.load?.isWatched === false && !hasUnrecordedWrites(main))
    added.push({ load: { watchers: [() => ({})] } });
  // The main topic comes last, because it needs its settings.
  const topic = joinTopics([...added, main]);
  const exercises =
    profile.abilities.has("exercises") && (isExercised(recipe, random, pace) || hasUnrecordedWrites(topic))
      ? exercisesOf(
          topic,
          random.fork("exercises"),
          profile,
          exercisePercentsOf(recipe, pace),
          partOf(recipe, random, pace),
        )
      : undefined;
  const { faults, waitsMs } = faultsOfTopic(topic, random, profile);
  const complete: Topic = {
    ...topic,
    load: { ...topic.load, sparesUnseen: !hasUnrecordedWrites(topic) && (isChanged || main.load?.isWatched !== false) },
    // Heartbeats would be most of the cost of a long run.
    config: { ...(waitsMs > topicMsDefault && { tickMs: 60 }), ...topic.config },
    durationMs: main.durationMs ?? topicMsDefault,
    flags: [...(topic.flags ?? []), ...flagsFor(exercises)],
    faults,
  };
  // A topic is tuned to its length, so it is only shortened when it meets another one.
  const factor = Math.max(
    oneOf(random.fork("length"), pace.lengthFactors),
    isDrill || recipe.load === recipe.faults ? 1 : 0,
  );
  return {
    ...variantOf(complete, random, pace, factor, waitsMs),
    checks: hasUnrecordedWrites(topic) ? checksWithoutOrder : checksOf(main, profile),
    ...(exercises === undefined ? undefined : { exercises }),
    ...auditsOf(random.fork("audits"), profile, exercises),
    awaitsFaults: true,
    features: names,
  };
}

/**
 * Most simulated runs have no audits, because a fault that waits for one can miss the moment of its topic. A drill has no
 * such exact moments, but restarts cost it seconds. Procedures restart the members themselves.
 */
function auditsOf(random: Random, { abilities, pace }: WorldProfile, exercises: PlannedExercises | undefined) {
  const isDrill = pace.awaitsRestarts && abilities.has("flags");
  if (!isDrill && !abilities.has("goroutines")) return undefined;
  const percents = isDrill
    ? { majority: 50, restarts: exercises?.procedures.length ? 0 : 20, idle: 0 }
    : { majority: 20, restarts: exercises === undefined ? 20 : 0, idle: 20 };
  const names = ["majority", "restarts", "idle"] as const;
  return { audits: names.filter((name) => withProbability(random, percents[name])) };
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
  part: number | undefined,
): PlannedExercises | undefined {
  // Users of the load authenticate with certificates, which the HTTP interfaces do not accept in all releases.
  const hasUsers = topic.load?.beside !== undefined;
  if (hasUsers && !abilities.has("certificates")) return undefined;
  const isSmall = pace.exercisedPercent < 100;
  const isOwn = abilities.has("ownMember");
  const fits = (name: ExerciseName): boolean =>
    name === "v2" || name === "httpOptions"
      ? isOwn && !hasUsers
      : !hasUsers || (name !== "rights" && name !== "asRoot");
  const mayChangeTokens = !hasUsers && topic.config?.tokenTtlSeconds === undefined;
  const isPossible: { readonly [Name in Procedure]?: boolean } = {
    restore: isOwn,
    signTokens: mayChangeTokens,
    waitMinutes: abilities.has("goroutines"),
  };
  const possible = procedureNames.filter((name) => isPossible[name] ?? true);
  const during = [...new Set(topic.exercises)].filter(fits);
  // The seeds of etcd, which lacks this exercise, do not depend on it.
  const streamOf = (name: ExerciseName): Random => (name === "httpOptions" ? random.fork(name) : random);
  const isDue = (position: number): boolean => position % parts === part;
  return {
    during: isSmall ? someOf(random, during, 3) : during,
    after: exerciseNames.filter(
      (name, at) => (withProbability(streamOf(name), percents.after) || isDue(at)) && fits(name),
    ),
    pauseMs: anyMagnitude(random, { min: isSmall ? 80 : 10, max: 320 }),
    gatewayPercent: hasUsers ? 0 : oneOf(random, [0, 30, 80]),
    // A crash is the cheapest of them, because it waits for no shutdown.
    procedures: possible.filter((name) =>
      part !== undefined
        ? isDue(procedureNames.indexOf(name))
        : withProbability(random, percents.procedures * (name === "crash" ? 2 : 1)),
    ),
    ...(isSmall && { isSmall }),
    ...(pace.isThorough && { isThorough: true }),
  };
}

function flagsFor(exercises: PlannedExercises | undefined): readonly string[] {
  if (exercises === undefined) return [];
  const has = (name: ExerciseName): boolean => [...exercises.during, ...exercises.after].includes(name);
  return [
    // At the default cost, hashing passwords would take most of the time.
    "--bcrypt-cost=4",
    ...(has("v2") || has("httpOptions") ? ["--enable-v2=true"] : []),
    ...(has("httpOptions") ? ["--enable-pprof=true"] : []),
  ];
}
