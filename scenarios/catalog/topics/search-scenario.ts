/*
 * What the scenarios of the search on real processes share. Each puts one part of a server under stress, and generates
 * the cluster size, settings, load and faults of every run. They differ so that a frequent bug in one part does not end
 * the runs that would show a rare bug in another.
 */
import type { MemberConfig, Random } from "../../../core/index.ts";
import { standardChecks } from "../../plan/checks.ts";
import type { Pace } from "../../plan/profile.ts";
import type { Scenario, Variant } from "../../plan/scenario.ts";
import { oneOf, withProbability } from "../../random-values.ts";
import type { Feature, MainTopic, Percents } from "../../search/generate/recipe.ts";
import type { Topic } from "../../search/generate/topic.ts";
import { type ClientGroup, grouped, rateMaxOf } from "../../search/generate/workload/groups.ts";

/** A topic that can be the main part of a combined run. */
export interface NamedTopic extends MainTopic, Pick<Scenario, "why">, Pick<Feature, "needs"> {
  /** Its runs in each round of a search. Absent: 1. */
  readonly share?: number;
  /** Replaces `share` in a thorough search. */
  readonly thoroughShare?: number;
  /** True: it is no scenario by itself, because it relies on the features of a combined run, or on rare abilities. */
  readonly isOnlyCombined?: true;
  /** True: its load suits all faults, so it mostly takes those of another topic. */
  readonly hasAnyFaults?: true;
  /** True: it has few calls and faults, and many exercises and procedures after them. */
  readonly isMostlyExercises?: true;
  /** The least share of its runs that have exercises. Only those compare the membership, users and leases of members. */
  readonly exercisedPercent?: number;
  /** By kind of feature: a run has one of these percentages of its rows. Absent: those of the kind. */
  readonly takes?: { readonly [kind: string]: Percents };
  /** Replaces fields of its scenario. */
  readonly alone?: Partial<Scenario>;
}

const checks = [...standardChecks, "locks", "rights"];
/** For runs in which the server or an exercise writes keys that the history lacks. */
export const checksWithoutOrder = ["replicas", "progress"];
export const topicMsDefault = 8_000;

/** Short timeouts let a run see many elections. A busy machine causes further ones, which no check objects to. */
const commonConfig = (random: Random): Partial<MemberConfig> => ({
  tickMs: oneOf(random, [20, 30]),
  electionTicks: 10,
  preVote: withProbability(random, 80),
  snapshotEntries: oneOf(random, [50, 1_000, 10_000]),
  ...(withProbability(random, 50) ? { segmentBytesMax: 65_536 } : undefined),
});

/** A timer commits the backend ten times a second, and so soon repairs whatever a member forgot to commit itself. */
export const rareCommits: readonly string[] = ["--backend-batch-interval=3s"];

/** Returns one of these sizes that the world can afford, or else `small`. */
export function valueBytes(random: Random, pace: Pace, sizes: readonly number[], small = 4_000): number {
  const [first, ...others] = sizes.filter((size) => size <= pace.valueBytesMax);
  return first === undefined ? small : oneOf(random, [first, ...others]);
}

/**
 * @param lengthFactor stretches or shortens the fault phase
 * @param waitsMs is added to it
 */
export function variantOf(topic: Topic, random: Random, pace: Pace, lengthFactor = 1, waitsMs = 0): Variant {
  const { voters = 3, spares = 0, memberConfig, flags = [], load, contenders, faults = [] } = topic;
  const ms = waitsMs + Math.round(lengthFactor * Math.min(topic.durationMs ?? topicMsDefault, pace.topicMsMax));
  const config = { ...commonConfig(random.fork("config")), ...topic.config };
  const rateMax = rateMaxOf(load?.groups ?? [], { pace, safetyMs: ms, members: Math.max(...[voters].flat()) });
  return {
    cluster: {
      voters,
      spares,
      swarm: false,
      config: withLogFor(config, load?.groups ?? [], rateMax),
      ...(memberConfig === undefined ? undefined : { memberConfig }),
      ...(flags.length === 0 ? undefined : { flags }),
    },
    workload: (context) => ({ ...grouped({ keys: 10, groups: [], ...load })(context), contenders }),
    faults,
    durationMs: { sim: ms, real: ms },
  };
}

/** Shortens the log as much as the world thins out the calls. Otherwise no absence would cause a snapshot. */
function withLogFor(config: Partial<MemberConfig>, groups: readonly ClientGroup[], rateMax: number) {
  const callsUpTo = (max: number): number =>
    groups.reduce((sum, group) => sum + Math.min(max, group.callsPerSecond), 0);
  const share = callsUpTo(rateMax) / callsUpTo(Number.POSITIVE_INFINITY);
  const { snapshotEntries, snapshotCatchUpEntries } = config;
  if (!(share < 1)) return config;
  return {
    ...config,
    ...(snapshotEntries && { snapshotEntries: Math.max(4, Math.ceil(share * snapshotEntries)) }),
    ...(snapshotCatchUpEntries && { snapshotCatchUpEntries: Math.ceil(share * snapshotCatchUpEntries) }),
  };
}

/** The fields that every variant replaces, and the checks. */
export const unvaried = {
  cluster: { voters: 3 },
  workload: () => ({ clients: [], watches: [] }),
  faults: [],
  durationMs: { sim: 0, real: 0 },
  healAllAtOnce: true,
  checks,
} as const satisfies Partial<Scenario>;

export const searchScenario = (topic: NamedTopic): Scenario => ({
  ...unvaried,
  name: topic.name,
  why: topic.why,
  worlds: ["real"],
  worldsWhy: "the scenario combined runs its load and faults there",
  variant: (random, { pace }) => variantOf(topic.generate(random, pace), random, pace),
  settleMs: 100,
  awaitsRestarts: true,
  ...topic.alone,
});

/** `count` results of `make`. */
export const times = <Item>(count: number, make: () => Item): Item[] => Array.from({ length: count }, make);
